//! Windowed counts and joins stay exact while three brokers and two Streams workers are killed in
//! turn under load. Requires kcat to read committed records.

use std::collections::BTreeSet;
use std::fs;
use std::process::Command;
use std::time::Duration;

use anyhow::{Result, ensure};
use e2e::event_time::{EXAMPLES, Example, INPUT};
use e2e::kubectl::repository;
use e2e::vltava::{self, Server};
use e2e::{process, text, wait};
use tempfile::TempDir;

const BROKERS: u16 = 3;
const ROUNDS: usize = 6;
const DEADLINE: Duration = Duration::from_secs(120);
const CLUSTER_ID: &str = "MkU3OEVBNTcwNTJENDM2Qg";
const SETTINGS: [&str; 8] = [
    "group.initial.rebalance.delay.ms=0",
    "broker.session.timeout.ms=6000",
    "default.replication.factor=3",
    "min.insync.replicas=2",
    "offsets.topic.num.partitions=3",
    "offsets.topic.replication.factor=3",
    "transaction.state.log.num.partitions=3",
    "transaction.state.log.replication.factor=3",
];
/// Each example with its input and output topics.
const APPS: [(Example, &str, &str); 2] =
    [(EXAMPLES[0], "visits", "views-per-region"), (EXAMPLES[2], "payments", "alerts")];

struct Cluster {
    dir: TempDir,
    /// The brokers' ports for clients begin here, and those for metrics follow.
    port: u16,
}

impl Cluster {
    fn address(&self, index: u16) -> String {
        format!("127.0.0.1:{}", self.port + index)
    }

    fn bootstrap(&self) -> String {
        (0..BROKERS).map(|id| self.address(id)).collect::<Vec<_>>().join(",")
    }

    fn broker(&self, id: u16) -> Result<Server> {
        let voters: Vec<_> = (0..BROKERS).map(|id| format!("{id}@{}", self.address(id))).collect();
        let mut command = vltava::command(["broker", "--cluster-id", CLUSTER_ID])?;
        command.args(["--node-id", &id.to_string(), "--admin-listen", &self.address(BROKERS + id)]);
        command.args(["--listen", &self.address(id), "--advertise", &self.address(id)]);
        command.arg("--data-dir").arg(self.dir.path().join(format!("broker-{id}")));
        command.args(["--set", &format!("controller.quorum.voters={}", voters.join(","))]);
        command.args(SETTINGS.iter().flat_map(|setting| ["--set", setting]));
        Server::start(command, &self.dir.path().join(format!("broker-{id}.log")))
    }

    fn worker(&self, example: Example) -> Result<Server> {
        let mut command = vltava::command(["streams", "--bootstrap", &self.bootstrap()])?;
        command.arg("--app").arg(repository("examples").join(example.name).join("app.yaml"));
        command.arg("--state-dir").arg(self.dir.path().join(example.name));
        Server::start(command, &self.dir.path().join(format!("{}.log", example.name)))
    }

    fn run(&self, arguments: &[&str], input: &str) -> Result<String> {
        vltava::run(&[arguments, &["--bootstrap", &self.bootstrap()]].concat(), input)
    }

    /// Waits until the topic's results are those of `input`, and fails if one is there twice.
    fn has_results(&self, example: Example, topic: &str, input: &str) -> Result<()> {
        let expected = example.expected_so_far(input)?;
        let results = wait::until(&format!("the results of {}", example.name), DEADLINE, || {
            let mut kcat = Command::new("kcat");
            kcat.args(["-b", &self.bootstrap(), "-C", "-t", topic, "-e", "-q", "-f", "%k\t%s\n"]);
            kcat.args(["-s", "value=>q", "-X", "isolation.level=read_committed"]);
            let results = process::run(&mut kcat, "")?;
            let difference = text::difference(&expected, &text::last_counts(&results)?);
            ensure!(difference.is_none(), "{}", difference.unwrap_or_default());
            Ok(results)
        })?;
        let distinct: BTreeSet<&str> = results.lines().collect();
        ensure!(distinct.len() == results.lines().count(), "a result is repeated:\n{results}");
        Ok(())
    }
}

/// The lines of an example's input that these rounds write.
fn input(example: Example, rounds: std::ops::Range<usize>) -> Result<String> {
    let text = fs::read_to_string(repository("examples").join(example.name).join(INPUT))?;
    let each = text.lines().count().div_ceil(ROUNDS);
    Ok(text.split_inclusive('\n').skip(rounds.start * each).take(rounds.len() * each).collect())
}

#[test]
fn counts_and_joins_are_exact_while_brokers_and_workers_are_killed() -> Result<()> {
    let cluster = Cluster { dir: tempfile::tempdir()?, port: vltava::free_ports(2 * BROKERS)? };
    let mut brokers = (0..BROKERS).map(|id| cluster.broker(id)).collect::<Result<Vec<_>>>()?;
    for topic in APPS.iter().flat_map(|(_, from, to)| [from, to]) {
        let create = ["topic", "create", topic, "--if-not-exists", "-c", "retention.ms=-1"];
        wait::until("three brokers", DEADLINE, || cluster.run(&create, ""))?;
    }
    let mut workers = APPS.iter().map(|app| cluster.worker(app.0)).collect::<Result<Vec<_>>>()?;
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
            workers.push(cluster.worker(example)?);
        }
        let (example, _, to) = APPS[0];
        cluster.has_results(example, to, &input(example, 0..round + 1)?)?;
        brokers.push(cluster.broker(id)?);
    }
    APPS.iter().try_for_each(|(of, _, to)| cluster.has_results(*of, to, &input(*of, 0..ROUNDS)?))
}
