//! Windowed counts and joins stay exact while brokers and Streams workers are killed in turn.

use std::collections::BTreeSet;
use std::fs;

use anyhow::{Result, ensure};
use e2e::event_time::{EXAMPLES, Example, INPUT};
use e2e::kubectl::repository;
use e2e::vltava::{self, Server};
use e2e::{text, wait};

use crate::cluster::{BROKERS, Cluster, DEADLINE};

const ROUNDS: usize = 6;
/// Each example with its input and output topics.
const APPS: [(Example, &str, &str); 2] =
    [(EXAMPLES[0], "visits", "views-per-region"), (EXAMPLES[2], "payments", "alerts")];

fn worker(cluster: &Cluster, example: Example) -> Result<Server> {
    let mut command = vltava::command(["streams", "--bootstrap", &cluster.bootstrap()])?;
    command.arg("--app").arg(repository("examples").join(example.name).join("app.yaml"));
    command.arg("--state-dir").arg(cluster.dir.path().join(example.name));
    Server::start(command, &cluster.dir.path().join(format!("{}.log", example.name)))
}

/// Waits until the topic's results are those of `input`, and fails if one is there twice.
fn has_results(cluster: &Cluster, example: Example, topic: &str, input: &str) -> Result<()> {
    let expected = example.expected_so_far(input)?;
    let results = wait::until(&format!("the results of {}", example.name), DEADLINE, || {
        let results = cluster.read_committed(topic, &["-f", "%k\t%s\n", "-s", "value=>q"])?;
        let difference = text::difference(&expected, &text::last_counts(&results)?);
        ensure!(difference.is_none(), "{}", difference.unwrap_or_default());
        Ok(results)
    })?;
    let distinct: BTreeSet<&str> = results.lines().collect();
    ensure!(distinct.len() == results.lines().count(), "a result is repeated:\n{results}");
    Ok(())
}

/// The lines of an example's input that these rounds write.
fn input(example: Example, rounds: std::ops::Range<usize>) -> Result<String> {
    let text = fs::read_to_string(repository("examples").join(example.name).join(INPUT))?;
    let each = text.lines().count().div_ceil(ROUNDS);
    Ok(text.split_inclusive('\n').skip(rounds.start * each).take(rounds.len() * each).collect())
}

#[test]
fn counts_and_joins_are_exact_while_brokers_and_workers_are_killed() -> Result<()> {
    let cluster = Cluster::new(Vec::new())?;
    let mut brokers = cluster.brokers()?;
    for topic in APPS.iter().flat_map(|(_, from, to)| [from, to]) {
        let create = ["topic", "create", topic, "--if-not-exists", "-c", "retention.ms=-1"];
        wait::until("three brokers", DEADLINE, || cluster.run(&create, ""))?;
    }
    let mut workers = APPS.iter().map(|app| worker(&cluster, app.0)).collect::<Result<Vec<_>>>()?;
    for (round, id) in (0..ROUNDS).zip((0..BROKERS).cycle()) {
        for (example, from, _) in APPS {
            cluster.run(&["produce", from], &input(example, round..round + 1)?)?;
        }
        // The workers are in the middle of this input.
        brokers.remove(0).kill()?;
        if round % 2 == 1 {
            let (example, ..) = APPS[round / 2 % APPS.len()];
            workers.remove(0).kill()?;
            fs::remove_dir_all(cluster.dir.path().join(example.name))?;
            workers.push(worker(&cluster, example)?);
        }
        let (example, _, to) = APPS[0];
        has_results(&cluster, example, to, &input(example, 0..round + 1)?)?;
        brokers.push(cluster.broker(id)?);
    }
    APPS.iter().try_for_each(|(of, _, to)| has_results(&cluster, *of, to, &input(*of, 0..ROUNDS)?))
}
