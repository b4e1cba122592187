//! A pipeline survives the loss of its namespace, and a deleted topic is restored while the cluster
//! serves. The archive is in SeaweedFS on the host.

use std::collections::BTreeMap;
use std::fs;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, ensure};
use e2e::kubectl::{Namespace, condition, is_ready, kubectl, repository};
use e2e::link::{Carries, Link};
use e2e::s3::{self, S3};
use e2e::text::{self, Counts};
use e2e::{node, wait};
use serde_json::{Value, json};

use crate::orders::service;
use crate::{COUNTS, operator};

const DEADLINE: Duration = Duration::from_secs(240);
/// The most data that a disaster may cost, with the default interval of restore points.
const MAX_LOSS: Duration = Duration::from_secs(60);
/// Each transaction writes the numbers below this one, spread over the partitions.
pub(crate) const TRANSACTION_RECORDS: usize = 100;
/// Connects Kafka's tools in a broker's pod.
pub(crate) const TOOL_FLAGS: &str =
    "--bootstrap-server=127.0.0.1:9092 --command-config=/etc/vltava-tls/client.properties";
const OBJECTS: &str = "\
apiVersion: vltava.dev/v1alpha1
kind: Connect
metadata: {name: demo}
spec: {clusterRef: {name: demo}, storage: {size: 1Gi}}
---
apiVersion: vltava.dev/v1alpha1
kind: Topic
metadata: {name: lines}
spec: {clusterRef: {name: demo}, partitions: 3}
---
apiVersion: vltava.dev/v1alpha1
kind: Topic
metadata: {name: word-counts}
spec: {clusterRef: {name: demo}, partitions: 1, config: {cleanup.policy: compact}}
";
const SCHEDULE: &str = "\
apiVersion: vltava.dev/v1alpha1
kind: ScheduledBackup
metadata: {name: daily}
spec: {clusterRef: {name: demo}, schedule: '0 3 * * *', immediate: true}
";

/// Committed values by partition and offset.
pub(crate) type Records = BTreeMap<(u32, u64), String>;

#[test]
fn recovers_pipeline_and_deleted_topic() -> Result<()> {
    operator::installed()?;
    let s3 = S3::start()?;
    let store = Link::on(node::connect_pods_to_host()?, s3.address())?;
    Namespace::run("archive", |namespace| {
        deploy(namespace, &store, json!({"archive": location("first")}))?;
        namespace.apply(SCHEDULE)?;
        let backup = newest_backup(namespace)?;
        (0..3).try_for_each(|_| commit(namespace))?;
        let early = records(namespace, "lines")?;
        let (must_survive, committed) = lose_namespace(namespace, &store)?;

        let recovery = json!({"recovery": {"source": location("first")}});
        deploy(namespace, &store, json!({"archive": location("second"), "bootstrap": recovery}))?;
        let recovered = records(namespace, "lines")?;
        ensure!(early.iter().all(|(at, value)| recovered.get(at) == Some(value)), "offsets differ");
        let transactions = whole_transactions(&recovered)?;
        let expected = 3 + must_survive..=3 + committed + 1;
        ensure!(expected.contains(&transactions), "{transactions} transactions, not {expected:?}");
        // The sink's file is lost, so another transaction makes it write every count.
        commit(namespace)?;
        wait_for_counts(namespace, transactions + 1)?;

        // Deleting the namespace has not deleted its backup.
        let topics = json!([{"name": "lines", "newName": "lines-at-backup"}]);
        let spec =
            json!({"source": "recovery", "recoveryTarget": {"backup": backup}, "topics": topics});
        restore(namespace, "from-backup", spec)?;
        ensure!(records(namespace, "lines-at-backup")?.is_empty(), "the backup has later records");

        restore_deleted_topic(namespace)?;
        wait_for_counts(namespace, whole_transactions(&records(namespace, "lines")?)?)
    })
}

/// Deletes a topic and restores it, while transactions continue and no broker restarts.
fn restore_deleted_topic(namespace: &Namespace) -> Result<()> {
    let brokers = namespace.pods("broker")?;
    vltava(namespace, "topic create orders --partitions=3", "")?;
    let orders: String = (0..1000).map(|number| format!("customer-{number}:order\n")).collect();
    vltava(namespace, "produce orders --key-separator=:", &orders)?;
    let before = records(namespace, "orders")?;
    // The status lags, so its next two points may have begun before the last record.
    let first = next_restore_point(namespace, &namespace.object("vcl/demo")?["status"]["archive"])?;
    let second = next_restore_point(namespace, &first)?;
    let time = next_restore_point(namespace, &second)?["newestRestorePoint"].clone();
    vltava(namespace, "topic delete orders", "")?;
    let spec = json!({"recoveryTarget": {"time": time}, "topics": [{"name": "orders"}]});
    let (restored, commits) = while_committing(namespace, || restore(namespace, "undo", spec));
    restored?;
    commits.into_iter().try_for_each(|commit| commit.map(drop))?;
    ensure!(records(namespace, "orders")? == before, "the restored topic differs");
    ensure!(namespace.pods("broker")? == brokers, "a broker has restarted");
    Ok(())
}

/// Deletes the namespace with its volumes under load, and creates an empty one. Returns the number
/// of transactions that were committed more than [`MAX_LOSS`] before, and the number of all.
fn lose_namespace(namespace: &Namespace, store: &Link) -> Result<(usize, usize)> {
    let (disaster, commits) = while_committing(namespace, || {
        thread::sleep(MAX_LOSS + MAX_LOSS / 2);
        // The brokers must not archive anything during their shutdown.
        store.carry(Carries::Nothing);
        let disaster = Instant::now();
        kubectl(["delete", "namespace", namespace.name()], "").map(|_| disaster)
    });
    let disaster = disaster?;
    store.carry(Carries::Everything);
    kubectl(["create", "namespace", namespace.name()], "")?;
    let commits: Vec<Instant> = commits.into_iter().flatten().collect();
    let must_survive = commits.iter().filter(|at| **at + MAX_LOSS < disaster).count();
    ensure!(must_survive > 0, "the producer was not running");
    Ok((must_survive, commits.len()))
}

/// Runs `action` while transactions are committed until one fails. Also returns when each ended.
pub(crate) fn while_committing<T>(
    namespace: &Namespace,
    action: impl FnOnce() -> Result<T>,
) -> (Result<T>, Vec<Result<Instant>>) {
    let is_done = AtomicBool::new(false);
    thread::scope(|scope| {
        let producer = scope.spawn(|| {
            let mut commits = Vec::new();
            while !is_done.load(Ordering::Relaxed) && commits.last().is_none_or(Result::is_ok) {
                commits.push(commit(namespace).map(|()| Instant::now()));
            }
            commits
        });
        let result = action();
        is_done.store(true, Ordering::Relaxed);
        (result, producer.join().unwrap_or_else(|_| vec![Err(anyhow!("the producer panicked"))]))
    })
}

fn location(prefix: &str) -> Value {
    let key = |key: &str| json!({"name": "archive", "key": key});
    json!({
        "url": format!("s3://{}/{prefix}", s3::BUCKET), "endpoint": "http://s3:8333",
        "region": s3::REGION,
        "credentials": {"accessKeyIdRef": key("id"), "secretKeyRef": key("secret")},
    })
}

/// Applies the whole pipeline in one step, as GitOps would, and waits until it is ready.
fn deploy(namespace: &Namespace, store: &Link, mut cluster: Value) -> Result<()> {
    namespace.apply(&service("s3", 8333, store.address()))?;
    let keys = json!({"id": s3::ACCESS_KEY, "secret": s3::SECRET_KEY});
    let secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "archive"}, "stringData": keys});
    namespace.apply(&secret.to_string())?;
    namespace.apply(OBJECTS)?;
    for file in ["app.yaml", "sink.yaml"] {
        namespace.apply(&fs::read_to_string(repository("examples/wordcount").join(file))?)?;
    }
    cluster["brokers"] = json!({"replicas": 3, "storage": {"size": "1Gi"}});
    namespace.apply(&resource("Cluster", "demo", cluster))?;
    namespace.wait_until_ready()
}

pub(crate) fn resource(kind: &str, name: &str, spec: Value) -> String {
    json!({"apiVersion": "vltava.dev/v1alpha1", "kind": kind, "metadata": {"name": name}, "spec": spec}).to_string()
}

fn restore(namespace: &Namespace, name: &str, mut spec: Value) -> Result<()> {
    spec["clusterRef"] = json!({"name": "demo"});
    namespace.apply(&resource("Restore", name, spec))?;
    wait::until(name, DEADLINE, || namespace.is_ready(&format!("vrs/{name}")))
}

fn newest_backup(namespace: &Namespace) -> Result<Value> {
    wait::until("a complete Backup", DEADLINE, || {
        let backups = namespace.object("backups.vltava.dev")?;
        let backup = backups["items"].as_array().and_then(|all| all.last()).context("none")?;
        is_ready(backup).map(|()| backup["metadata"]["name"].clone())
    })
}

/// Waits for the Cluster's `status.archive` to differ from `before`, and returns it.
fn next_restore_point(namespace: &Namespace, before: &Value) -> Result<Value> {
    wait::until("a restore point", DEADLINE, || {
        let cluster = namespace.object("vcl/demo")?;
        let archiving = condition(&cluster, "Archiving").context("no condition Archiving")?;
        ensure!(archiving["status"] == "True", "{archiving}");
        ensure!(cluster["status"]["archive"] != *before, "it is still {before}");
        Ok(cluster["status"]["archive"].clone())
    })
}

/// Runs `vltava` in a broker's pod.
pub(crate) fn vltava(namespace: &Namespace, command: &str, input: &str) -> Result<String> {
    let exec = ["exec", "-i", "demo-0-0", "--", "/vltava"];
    namespace.kubectl(&Vec::from_iter(exec.into_iter().chain(command.split(' '))), input)
}

/// Writes one transaction, which is open for two seconds.
pub(crate) fn commit(namespace: &Namespace) -> Result<()> {
    let command = format!(
        "kafka-producer-perf-test {TOOL_FLAGS} --topic=lines --payload-monotonic --throughput=50 \
         --num-records={TRANSACTION_RECORDS} --transactional-id=numbers \
         --transaction-duration-ms=50000 --command-property=batch.size=1"
    );
    vltava(namespace, &command, "").map(drop)
}

pub(crate) fn records(namespace: &Namespace, topic: &str) -> Result<Records> {
    let committed = "--from-beginning --isolation-level=read_committed";
    let count =
        vltava(namespace, &format!("consume {topic} {committed} --exit"), "")?.lines().count();
    if count == 0 {
        return Ok(Records::new());
    }
    let command = format!(
        "kafka-console-consumer {TOOL_FLAGS} --topic={topic} {committed} --max-messages={count} \
         --property=print.partition=true --property=print.offset=true"
    );
    let parse = |line: &str| {
        let (partition, rest) = line.strip_prefix("Partition:")?.split_once("\tOffset:")?;
        let (offset, value) = rest.split_once('\t')?;
        Some(((partition.parse().ok()?, offset.parse().ok()?), value.to_owned()))
    };
    let output = vltava(namespace, &command, "")?;
    output.lines().map(|line| parse(line).with_context(|| format!("unexpected: {line}"))).collect()
}

/// Returns the number of transactions, and fails if one is split.
pub(crate) fn whole_transactions(records: &Records) -> Result<usize> {
    let transactions = records.len() / TRANSACTION_RECORDS;
    let mut found = Counts::new();
    for value in records.values() {
        *found.entry(value.clone()).or_default() += 1;
    }
    let difference = text::difference(&counts(transactions), &found);
    ensure!(difference.is_none(), "a transaction is split: {}", difference.unwrap_or_default());
    Ok(transactions)
}

/// Returns the word counts of so many transactions.
fn counts(transactions: usize) -> Counts {
    (0..TRANSACTION_RECORDS).map(|number| (number.to_string(), transactions as u64)).collect()
}

pub(crate) fn wait_for_counts(namespace: &Namespace, transactions: usize) -> Result<()> {
    wait::until("the counts", DEADLINE, || {
        let difference = text::difference(&counts(transactions), &namespace.counts(COUNTS)?);
        ensure!(difference.is_none(), "{}", difference.unwrap_or_default());
        Ok(())
    })
}
