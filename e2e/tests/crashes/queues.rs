//! Share groups finish every record while their leaders and coordinators are killed.

use std::collections::BTreeSet;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use e2e::vltava::Server;
use e2e::{process, wait};

use crate::cluster::{BROKERS, Cluster, DEADLINE};

const WORKERS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/crashes/QueueWorkers.java");
const GROUPS: [&str; 2] = ["first", "second"];
/// The brokers that each round kills.
const VICTIMS: [&[u16]; 4] = [&[0], &[1], &[2], &[0, 1, 2]];
const JOBS_PER_ROUND: usize = 200;
const POISON_INTERVAL: usize = 40;

#[test]
fn queue_keeps_records_and_acknowledgements_when_brokers_are_killed() -> Result<()> {
    let cluster = Cluster::new(vec!["share.coordinator.state.topic.num.partitions=3".to_owned()])?;
    let mut brokers = cluster.brokers()?;
    create_topics(&cluster)?;
    let workers = start_workers(&cluster)?;
    let mut jobs = BTreeSet::new();
    for (round, victims) in VICTIMS.into_iter().enumerate() {
        jobs.extend(produce(&cluster, round)?);
        wait::until("the workers to start on the new jobs", DEADLINE, || {
            let log = workers.log();
            let has_started = |group| log.contains(&format!("{group} confirmed job-{round}-"));
            ensure!(GROUPS.into_iter().all(has_started), "{log}");
            Ok(())
        })?;
        for &id in victims {
            brokers[usize::from(id)].signal("KILL")?;
        }
        if victims.len() == 1 {
            // The remaining brokers must take over.
            await_start_offsets(&cluster, jobs.len()).with_context(|| workers.log())?;
        }
        for &id in victims {
            let broker = &mut brokers[usize::from(id)];
            wait::until("the broker to exit", DEADLINE, || {
                (!broker.runs()).then_some(()).context("it still runs")
            })?;
            *broker = cluster.broker(id)?;
        }
        await_replicas(&cluster)?;
    }
    await_start_offsets(&cluster, jobs.len()).with_context(|| workers.log())?;

    let jobs: BTreeSet<&str> = jobs.iter().map(String::as_str).collect();
    let poison: BTreeSet<_> = jobs.iter().copied().filter(|it| it.starts_with("poison")).collect();
    for group in GROUPS {
        check_deliveries(&workers.log(), group, &jobs)?;
        let letters = cluster.read_committed(&format!("dlq.{group}"), &[])?;
        ensure!(BTreeSet::from_iter(letters.lines()) == poison, "dlq.{group} has:\n{letters}");
    }
    Ok(())
}

/// Checks that a group has received every job, and none after its confirmed acknowledgement.
fn check_deliveries(log: &str, group: &str, jobs: &BTreeSet<&str>) -> Result<()> {
    let mut delivered = BTreeSet::new();
    let mut confirmed = BTreeSet::new();
    for event in log.lines().filter_map(|line| line.strip_prefix(group)) {
        if let Some(job) = event.strip_prefix(" delivered ") {
            ensure!(!confirmed.contains(job), "{group} received {job} after its acknowledgement");
            delivered.insert(job);
        }
        confirmed.extend(event.strip_prefix(" confirmed "));
    }
    let wrong = Vec::from_iter(jobs.symmetric_difference(&delivered));
    ensure!(wrong.is_empty(), "{group} has missing or unknown jobs: {wrong:?}");
    ensure!(confirmed.len() > jobs.len() / 2, "{group} has {} confirmations", confirmed.len());
    Ok(())
}

fn create_topics(cluster: &Cluster) -> Result<()> {
    let create = |options: &[&str]| {
        let arguments = [&["topic", "create", "--if-not-exists", "--replicas=3"], options].concat();
        wait::until("three brokers", DEADLINE, || cluster.run(&arguments, "")).map(drop)
    };
    create(&["jobs", "--partitions=3"])?;
    let enable = "--config=errors.deadletterqueue.group.enable=true";
    GROUPS.into_iter().try_for_each(|group| create(&[&format!("dlq.{group}"), enable]))
}

fn await_replicas(cluster: &Cluster) -> Result<()> {
    wait::until("all replicas to be in sync", DEADLINE, || {
        let metadata =
            process::run(Command::new("kcat").args(["-L", "-b", &cluster.bootstrap()]), "")?;
        let mut isrs = metadata.lines().filter_map(|line| line.split("isrs: ").nth(1));
        ensure!(isrs.all(|isr| isr.split(',').count() == usize::from(BROKERS)), "{metadata}");
        Ok(())
    })
}

fn start_workers(cluster: &Cluster) -> Result<Server> {
    let classpath = std::env::var("KAFKA_CLASSPATH")
        .context("KAFKA_CLASSPATH names no jars: run `cargo xtask test --all`")?;
    let mut java = Command::new("java");
    java.args(["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx256m", "-cp", &classpath]);
    java.args([WORKERS, &cluster.bootstrap()]).args(GROUPS);
    Server::start(java, &cluster.dir.path().join("workers.log"))
}

/// Writes a round's jobs, with keys that spread them over the partitions, and returns their values.
fn produce(cluster: &Cluster, round: usize) -> Result<Vec<String>> {
    let jobs = Vec::from_iter((0..JOBS_PER_ROUND).map(|index| {
        let kind = if index.is_multiple_of(POISON_INTERVAL) { "poison" } else { "job" };
        format!("{kind}-{round}-{index}")
    }));
    let lines = Vec::from_iter(jobs.iter().map(|job| format!("{job}:{job}\n")));
    cluster.run(&["produce", "jobs", "-k", ":"], &lines.concat())?;
    Ok(jobs)
}

/// Waits until the stored start offsets of each group add up to `total`.
fn await_start_offsets(cluster: &Cluster, total: usize) -> Result<()> {
    GROUPS.into_iter().try_for_each(|group| {
        wait::until("every job to finish", DEADLINE, || {
            let table = cluster.run(&["group", "describe", group], "")?;
            let start_offset = |row: &str| {
                row.strip_prefix("jobs ")?.split_whitespace().nth(1)?.parse::<usize>().ok()
            };
            ensure!(table.lines().filter_map(start_offset).sum::<usize>() == total, "{table}");
            Ok(())
        })
    })
}
