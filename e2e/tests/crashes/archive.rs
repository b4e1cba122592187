//! An archive that was written between kills and outages restores whole transactions, even if brokers
//! are killed during the recovery.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::symlink;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::{fs, thread};

use anyhow::{Context, Result, ensure};
use e2e::vltava::{self, Server};
use e2e::wait;

use crate::cluster::{BROKERS, Cluster, DEADLINE};

/// Each transaction writes the numbers below this one, spread over the partitions.
const TRANSACTION_RECORDS: usize = 60;
const TOPICS: [(&str, &str); 2] =
    [("local", ""), ("tiered", " -c remote.storage.enable=true -c local.retention.ms=1")];
const SETTINGS: [&str; 3] =
    ["archive.interval.ms=300", "archive.chunk.bytes=2048", "log.retention.check.interval.ms=500"];

/// Lines with the partition, offset and value of each committed record.
type Records = BTreeSet<String>;

#[test]
fn recovers_whole_transactions_after_kills_and_outages() -> Result<()> {
    let stores = tempfile::tempdir()?;
    let first = stores.path().join("first");
    let second = stores.path().join("second");
    fs::create_dir(stores.path().join("objects"))?;
    fs::write(stores.path().join("file"), "")?;
    redirect(&first, "objects")?;
    let lost = archiving_cluster(&first, &[])?;
    let mut brokers = lost.brokers()?;
    for (topic, configs) in TOPICS {
        let create = format!("topic create {topic} -p 3 --if-not-exists{configs}");
        wait::until("three brokers", DEADLINE, || run(&lost, &create))?;
    }
    let backed_up = while_committing(&lost, || {
        for id in 0..BROKERS {
            backup(&lost, &format!("before-{id}"))?;
            // A file in place of the directory makes every request fail.
            redirect(&first, "file")?;
            brokers.remove(0).kill()?;
            wait::until("a commit during the outage", DEADLINE, || commit(&lost, "local", "main"))?;
            redirect(&first, "objects")?;
            brokers.push(lost.broker(id)?);
        }
        let backed_up = read(&lost)?;
        backup(&lost, "last")?;
        brokers.drain(..).try_for_each(Server::kill)?;
        Ok(backed_up)
    })?;
    ensure!(backed_up.iter().all(|records| !records.is_empty()), "a topic has no transactions");
    verify(&first)?;

    let source = format!("archive.recovery.url={}", first.display());
    let recovered = archiving_cluster(&second, &[&source, "archive.recovery.brokers=3"])?;
    let mut brokers = recovered.brokers()?;
    wait::until("the topics", DEADLINE, || run(&recovered, "topic describe tiered"))?;
    brokers.remove(0).kill()?;
    brokers.push(recovered.broker(0)?);
    backup(&recovered, "independent")?;
    fs::remove_file(&first)?;
    for (records, backed_up) in read(&recovered)?.iter().zip(&backed_up) {
        let missing = Vec::from_iter(backed_up.difference(records));
        ensure!(missing.is_empty(), "records are missing: {missing:?}");
        ensure_whole_transactions(records)?;
    }
    wait::until("a commit", DEADLINE, || commit(&recovered, "tiered", "main"))?;
    verify(&second)
}

pub(crate) fn archiving_cluster(store: &Path, settings: &[&str]) -> Result<Cluster> {
    let url = format!("archive.url={}", store.display());
    Cluster::new(SETTINGS.iter().chain(settings).map(ToString::to_string).chain([url]).collect())
}

/// Replaces a symbolic link atomically.
pub(crate) fn redirect(link: &Path, target: &str) -> Result<()> {
    let temporary = link.with_extension("new");
    symlink(target, &temporary)?;
    Ok(fs::rename(temporary, link)?)
}

pub(crate) fn run(cluster: &Cluster, line: &str) -> Result<String> {
    cluster.run(&Vec::from_iter(line.split(' ')), "")
}

/// Waits for a complete restore point.
fn backup(cluster: &Cluster, prefix: &str) -> Result<()> {
    let mut attempts = 0..;
    let create =
        || run(cluster, &format!("backup create {prefix}-{}", attempts.next().unwrap_or(0)));
    wait::until("a backup", DEADLINE, create).map(drop)
}

pub(crate) fn verify(store: &Path) -> Result<()> {
    vltava::run(&["backup", "verify", "--url", &store.to_string_lossy()], "").map(drop)
}

/// Returns the command that writes one transaction.
fn transaction(cluster: &Cluster, topic: &str, id: &str) -> String {
    format!(
        "kafka-producer-perf-test --bootstrap-server={} --topic={topic} --payload-monotonic \
         --throughput=200 --num-records={TRANSACTION_RECORDS} --transactional-id={id} \
         --transaction-duration-ms=50000 --command-property=batch.size=1",
        cluster.bootstrap()
    )
}

fn commit(cluster: &Cluster, topic: &str, id: &str) -> Result<()> {
    vltava::run(&Vec::from_iter(transaction(cluster, topic, id).split(' ')), "").map(drop)
}

/// Runs `action` while each topic receives transactions, of which any may fail.
fn while_committing<T>(cluster: &Cluster, action: impl FnOnce() -> Result<T>) -> Result<T> {
    let is_done = AtomicBool::new(false);
    let produce = |topic: &str| -> Result<()> {
        let log = cluster.dir.path().join(format!("{topic}.log"));
        while !is_done.load(Ordering::Relaxed) {
            let command = vltava::command(transaction(cluster, topic, topic).split(' '))?;
            let mut producer = Server::start(command, &log)?;
            wait::until("the producer", DEADLINE * 2, || {
                ensure!(is_done.load(Ordering::Relaxed) || !producer.runs(), "it is running");
                Ok(())
            })?;
        }
        Ok(())
    };
    thread::scope(|scope| {
        let producers = TOPICS.map(|(topic, _)| scope.spawn(move || produce(topic)));
        let result = action();
        is_done.store(true, Ordering::Relaxed);
        for producer in producers {
            producer.join().ok().context("a producer has panicked")??;
        }
        result
    })
}

/// Returns the records of each topic.
fn read(cluster: &Cluster) -> Result<Vec<Records>> {
    let read = |(topic, _): (&str, _)| {
        let lines = || cluster.read_committed(topic, &["-f", "%p %o %s\n"]);
        Ok(wait::until(topic, DEADLINE, lines)?.lines().map(str::to_owned).collect())
    };
    TOPICS.into_iter().map(read).collect()
}

fn ensure_whole_transactions(records: &Records) -> Result<()> {
    let mut counts = BTreeMap::<_, usize>::new();
    for record in records {
        *counts.entry(record.rsplit(' ').next()).or_default() += 1;
    }
    let is_whole = |count: &usize| count * TRANSACTION_RECORDS == records.len();
    ensure!(counts.values().all(is_whole), "a transaction is split: {counts:?}");
    Ok(())
}
