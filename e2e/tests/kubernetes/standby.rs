//! A pipeline moves between two regions, which are two namespaces with one S3 server each.
//!
//! Each transaction is a transfer between all accounts: record `n` of `lines` adds `2n - 99` to
//! account `n`, so only whole transactions sum to zero.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};
use std::{fs, thread};

use anyhow::{Context, Result, ensure};
use e2e::kubectl::{Namespace, condition, repository};
use e2e::link::{Carries, Link};
use e2e::s3::{self, S3};
use e2e::users::User;
use e2e::{node, process, wait};
use serde_json::{Value, json};

use crate::archive::{
    TOOL_FLAGS, TRANSACTION_RECORDS, commit, records, resource, vltava, wait_for_counts,
    while_committing, whole_transactions,
};
use crate::orders::service;
use crate::{COUNTS, operator};

const DEADLINE: Duration = Duration::from_secs(300);
const INTERVAL: Duration = Duration::from_secs(5);
/// The time for uploading a restore point and copying it to the other region.
const COPY_TIME: Duration = Duration::from_secs(10);
const ROUND_TRIPS: usize = 3;
/// The jobs that each primary produces. It leaves half of them to the next one.
const JOBS: usize = 20;
const OBJECTS: &str = "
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
spec: {clusterRef: {name: demo}, partitions: 1}
---
apiVersion: vltava.dev/v1alpha1
kind: Topic
metadata: {name: jobs}
spec: {clusterRef: {name: demo}, partitions: 1}
---
apiVersion: vltava.dev/v1alpha1
kind: Topic
metadata: {name: balances}
spec: {clusterRef: {name: demo}, config: {cleanup.policy: compact}}
---
apiVersion: vltava.dev/v1alpha1
kind: User
metadata: {name: alice}
spec: {clusterRef: {name: demo}, authentication: {type: scram-sha-512}, writes: [lines]}
---
apiVersion: vltava.dev/v1alpha1
kind: StreamsApp
metadata: {name: balances}
spec:
  clusterRef: {name: demo}
  sql: |
    CREATE SOURCE lines (account bigint) WITH (format = 'csv');
    CREATE MATERIALIZED VIEW balances WITH (format = 'csv') AS
    SELECT account, count(*) AS entries, sum(2 * account - 99) AS balance
    FROM lines GROUP BY account;
";

#[test]
fn pipeline_survives_switchovers_and_a_failover() -> Result<()> {
    operator::installed()?;
    let host = node::connect_pods_to_host()?;
    let east_store = S3::start()?;
    let west_store = S3::start()?;
    let east_bucket = Link::on(host, east_store.address())?;
    let west_bucket = Link::on(host, west_store.address())?;
    let west_bucket_from_east = Link::on(host, west_store.address())?;
    Namespace::run("standby-east", |east| {
        Namespace::run("standby-west", |west| {
            deploy(east, [("east", &east_bucket), ("west", &west_bucket_from_east)], true)?;
            east.wait_until_ready()?;
            let login = User::of(east, "alice").secret("client.properties")?;
            copy_secret(east, west, "demo-authority-key")?;
            deploy(west, [("west", &west_bucket), ("east", &east_bucket)], false)?;
            let (_, problem) = west.wait_until_stalled("vcl/demo")?;
            ensure!(problem.contains("User alice"), "{problem}");
            copy_secret(east, west, "alice")?;
            wait_for_standby(west)?;

            let mut history = History::default();
            let earliest = "--group=workers --add-config=share.auto.offset.reset=earliest";
            vltava(east, &format!("kafka-configs {TOOL_FLAGS} --alter {earliest}"), "")?;
            history.work(east)?;
            roll_and_scale(west)?;
            for _ in 0..ROUND_TRIPS {
                history.switch_over(east, west)?;
                history.switch_over(west, east)?;
            }
            history.take_jobs(east, history.produced_jobs - history.done_jobs.len())?;

            let cut_off = [&east_bucket, &west_bucket_from_east];
            fail_over(east, west, cut_off, history.transactions)?;
            let bootstrap = User::of(west, "alice").secret("bootstrap.servers")?;
            let list = format!("topic list --command-config=/dev/stdin --bootstrap={bootstrap}");
            ensure!(vltava(west, &list, &login)?.contains("lines"), "alice does not see her topic");

            // The former primary still has `promote: true`.
            for link in cut_off {
                link.carry(Carries::Everything);
            }
            wait::until("the former primary to be fenced", DEADLINE, || {
                let status = east.object("vcl/demo")?["status"]["standby"].take();
                ensure!(status["role"] == "Standby" && status["fenced"] == true, "{status}");
                has_no_workers(east)
            })
        })
    })
}

/// Applies the same objects in each region. `stores` has its own store, and then the other one.
fn deploy(namespace: &Namespace, stores: [(&str, &Link); 2], promote: bool) -> Result<()> {
    for (name, link) in stores {
        namespace.apply(&service(name, 8333, link.address()))?;
    }
    let keys = json!({"id": s3::ACCESS_KEY, "secret": s3::SECRET_KEY});
    let secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "archive"}, "stringData": keys});
    namespace.apply(&secret.to_string())?;
    namespace.apply(OBJECTS)?;
    let example = |file| fs::read_to_string(repository("examples/wordcount").join(file));
    let exactly_once = "\nspec:\n  processing: {guarantee: exactly_once_v2}\n";
    namespace.apply(&example("app.yaml")?.replacen("\nspec:\n", exactly_once, 1))?;
    namespace.apply(&example("sink.yaml")?)?;
    let key = |key: &str| json!({"name": "archive", "key": key});
    let [mut archive, source] = stores.map(|(name, _)| {
        json!({
            "url": format!("s3://{}/{name}", s3::BUCKET), "endpoint": format!("http://{name}:8333"),
            "region": s3::REGION,
            "credentials": {"accessKeyIdRef": key("id"), "secretKeyRef": key("secret")},
        })
    });
    archive["interval"] = json!(format!("{}s", INTERVAL.as_secs()));
    let spec = json!({
        "brokers": {"replicas": 3, "storage": {"size": "1Gi"}},
        "archive": archive, "standby": {"source": source, "promote": promote},
    });
    namespace.apply(&resource("Cluster", "demo", spec)).map(drop)
}

fn copy_secret(from: &Namespace, to: &Namespace, name: &str) -> Result<()> {
    let mut secret = from.object(&format!("secret/{name}"))?;
    let mut labels = secret["metadata"]["labels"].take();
    if let Some(namespace) = labels.get_mut("vltava.dev/authority-namespace") {
        *namespace = json!(to.name());
    }
    let annotations = secret["metadata"]["annotations"].take();
    secret["metadata"] = json!({"name": name, "labels": labels, "annotations": annotations});
    to.apply(&secret.to_string()).map(drop)
}

fn plugin(namespace: &Namespace, command: &str) -> Result<String> {
    let arguments = ["kubectl", "--namespace", namespace.name()].into_iter();
    let mut command = e2e::vltava::command(arguments.chain(command.split(' ')))?;
    process::run_within(&mut command, "", DEADLINE)
}

fn wait_for_standby(namespace: &Namespace) -> Result<()> {
    wait::until("a healthy standby", DEADLINE, || {
        namespace.is_ready("vcl/demo")?;
        let cluster = namespace.object("vcl/demo")?;
        for (kind, reason) in [("Ready", "Standby"), ("CredentialsReady", "Verified")] {
            let found = condition(&cluster, kind).with_context(|| format!("no {kind}"))?;
            ensure!(found["reason"] == reason, "{found}");
        }
        has_no_workers(namespace)
    })
}

fn has_no_workers(namespace: &Namespace) -> Result<()> {
    for component in ["connect", "streams"] {
        let pods = namespace.pods(component)?;
        ensure!(pods.is_empty(), "a standby runs {pods:?}");
    }
    Ok(())
}

fn roll_and_scale(standby: &Namespace) -> Result<()> {
    let before = standby.pods("broker")?;
    plugin(standby, "restart demo")?;
    wait::until("new broker pods", DEADLINE, || {
        let pods = standby.pods("broker")?;
        ensure!(pods.iter().all(|pod| before.iter().all(|old| old.uid != pod.uid)), "{pods:?}");
        Ok(())
    })?;
    wait_for_standby(standby)?;
    for replicas in [4, 3] {
        standby.kubectl(&["scale", "vcl/demo", &format!("--replicas={replicas}")], "")?;
        wait_for_standby(standby)?;
        ensure!(standby.pods("broker")?.len() == replicas, "not {replicas} brokers");
    }
    Ok(())
}

/// The input and the output of all primaries so far.
#[derive(Default)]
struct History {
    transactions: usize,
    produced_jobs: usize,
    done_jobs: BTreeSet<usize>,
    /// The lines of the sinks, each with the namespace that wrote it.
    written: BTreeMap<String, String>,
    /// The lines that the sinks had to write up to the previous switchover.
    due: BTreeSet<String>,
}

impl History {
    fn switch_over(&mut self, from: &Namespace, to: &Namespace) -> Result<()> {
        let brokers = [from.pods("broker")?, to.pods("broker")?];
        let before = records(from, "lines")?;
        let (switched, commits) = while_committing(from, || {
            plugin(from, "standby demote demo")?;
            let output = plugin(to, "standby promote demo")?;
            ensure!(!output.contains("Possible loss"), "{output}");
            to.wait_until_ready()?;
            wait_for_standby(from)
        });
        switched?;
        ensure!(brokers == [from.pods("broker")?, to.pods("broker")?], "a broker has restarted");

        let after = records(to, "lines")?;
        ensure!(before.iter().all(|(at, value)| after.get(at) == Some(value)), "offsets differ");
        // The outcome of a failed commit is unknown.
        let acknowledged = commits.iter().flatten().count();
        let expected = self.transactions + acknowledged..=self.transactions + commits.len();
        self.transactions = whole_transactions(&after)?;
        ensure!(expected.contains(&self.transactions), "{} not in {expected:?}", self.transactions);
        self.work(to)
    }

    /// Adds a transaction and some jobs, and checks all results.
    fn work(&mut self, primary: &Namespace) -> Result<()> {
        commit(primary)?;
        self.transactions += 1;
        wait_for_counts(primary, self.transactions)?;
        wait_for_balances(primary, self.transactions)?;
        self.check_sink(primary)?;
        let jobs = (self.produced_jobs..).take(JOBS).map(|job| job.to_string() + "\n");
        vltava(primary, "produce jobs", &jobs.collect::<String>())?;
        self.produced_jobs += JOBS;
        self.take_jobs(primary, self.produced_jobs - self.done_jobs.len() - JOBS / 2)
    }

    /// Each region's sink has its own file. A line that the other one wrote while it stopped is read
    /// when that is the primary again.
    fn check_sink(&mut self, primary: &Namespace) -> Result<()> {
        let file = primary.exec("connect", &["file", "cat", COUNTS], "")?;
        let lines: BTreeSet<_> = file.lines().map(str::to_owned).collect();
        ensure!(lines.len() == file.lines().count(), "the sink has repeated a record");
        for line in lines {
            let writer = self.written.entry(line.clone()).or_insert(primary.name().to_owned());
            ensure!(writer == primary.name(), "both sinks have written {line}");
        }
        let missing: Vec<_> =
            self.due.iter().filter(|it| !self.written.contains_key(*it)).collect();
        ensure!(missing.is_empty(), "the sinks lack {missing:?}");
        let counts = consume(primary, "word-counts --value-format=long")?;
        self.due = counts.lines().map(str::to_owned).collect();
        ensure!(self.due.len() == counts.lines().count(), "the app has repeated a result");
        Ok(())
    }

    fn take_jobs(&mut self, primary: &Namespace, count: usize) -> Result<()> {
        let command = format!(
            "kafka-console-share-consumer {TOOL_FLAGS} --group=workers --topic=jobs \
             --max-messages={count} --timeout-ms=60000"
        );
        let jobs = vltava(primary, &command, "")?;
        ensure!(jobs.lines().count() == count, "expected {count} jobs, found {jobs}");
        for job in jobs.lines() {
            ensure!(self.done_jobs.insert(job.parse()?), "job {job} was delivered again");
        }
        Ok(())
    }
}

/// Cuts the primary and its bucket off under load, and promotes the standby.
fn fail_over(east: &Namespace, west: &Namespace, links: [&Link; 2], earlier: usize) -> Result<()> {
    let max_loss = 2 * INTERVAL + COPY_TIME;
    let (disaster, commits) = while_committing(east, || {
        thread::sleep(2 * max_loss);
        for link in links {
            link.carry(Carries::Nothing);
        }
        let disaster = Instant::now();
        // These transactions are lost, so the new primary uses their offsets again.
        thread::sleep(INTERVAL);
        Ok(disaster)
    });
    let disaster = disaster?;
    let must_survive = commits.iter().flatten().filter(|at| **at + max_loss < disaster).count();
    ensure!(must_survive > 0, "the producer was not running");

    let output = plugin(west, "standby promote demo --force")?;
    ensure!(output.contains("may lose") && output.contains("Possible loss"), "{output}");
    let transactions = whole_transactions(&records(west, "lines")?)?;
    let expected = earlier + must_survive..=earlier + commits.len();
    ensure!(expected.contains(&transactions), "{transactions} transactions, not {expected:?}");
    check_positions(west)?;
    west.wait_until_ready()?;
    // A position that is ahead of its data would skip a part of this transaction.
    commit(west)?;
    wait_for_counts(west, transactions + 1)?;
    wait_for_balances(west, transactions + 1)
}

/// Checks that no group has committed an offset beyond the end of its partition.
fn check_positions(primary: &Namespace) -> Result<()> {
    let command = format!("kafka-consumer-groups {TOOL_FLAGS} --describe --all-groups");
    let table = vltava(primary, &command, "")?;
    let position = |line: &str| {
        let mut offsets = line.split_whitespace().skip(3).map(str::parse::<u64>);
        Some((offsets.next()?.ok()?, offsets.next()?.ok()?))
    };
    let positions: Vec<_> = table.lines().filter_map(position).collect();
    ensure!(!positions.is_empty(), "no group has offsets: {table}");
    ensure!(positions.iter().all(|(committed, end)| committed <= end), "{table}");
    Ok(())
}

fn consume(primary: &Namespace, arguments: &str) -> Result<String> {
    let options = "--from-beginning --exit --keys --isolation-level=read_committed";
    vltava(primary, &format!("consume {arguments} {options}"), "")
}

fn wait_for_balances(primary: &Namespace, transactions: usize) -> Result<()> {
    wait::until("the balances", DEADLINE, || {
        let output = consume(primary, "balances")?;
        let rows: BTreeMap<_, _> = output.lines().filter_map(|it| it.split_once('\t')).collect();
        ensure!(rows.len() == TRANSACTION_RECORDS, "{} accounts", rows.len());
        let mut total = 0;
        for row in rows.values() {
            let columns: Value = serde_json::from_str(&format!("[{row}]"))?;
            ensure!(columns[1] == transactions, "{row} lacks {transactions} entries");
            total += columns[2].as_i64().with_context(|| format!("{row} has no balance"))?;
        }
        ensure!(total == 0, "the balances sum to {total}");
        Ok(())
    })
}
