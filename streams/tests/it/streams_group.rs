//! Workers in a streams group.

use crate::crash::signal;
use crate::queries;
use crate::support::{Cluster, wait_for, word_count, word_count_with, words};
use broker_testing::examples;
use bytes::Bytes;
use client::ProducerRecord;
use std::collections::BTreeMap;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::time::Duration;
use streams::query::Query;
use streams::{
    ErrorHandler, ErrorHandlers, GroupProtocol, Guarantee, Topology, WorkerHandle, WorkerState,
    WorkerStatus,
};

const TIMEOUT: Duration = Duration::from_secs(120);
/// A session that is longer than any test.
pub(crate) const LONG_SESSION_TIMEOUT_MS: &str = "3600000";

/// Starts a cluster with no rebalance delay. `lines` has two partitions, so a word count has four
/// tasks.
pub(crate) async fn cluster(session_ms: &str) -> Cluster {
    let cluster = Cluster::start_with(&[
        ("group.streams.min.heartbeat.interval.ms", "50"),
        ("group.streams.heartbeat.interval.ms", "50"),
        ("group.streams.min.session.timeout.ms", "1000"),
        ("group.streams.max.session.timeout.ms", LONG_SESSION_TIMEOUT_MS),
        ("group.streams.session.timeout.ms", session_ms),
        ("group.streams.initial.rebalance.delay.ms", "0"),
        ("group.streams.assignment.interval.ms", "0"),
    ])
    .await;
    cluster.create(&[("lines", 2), ("word-counts", 2)]).await;
    cluster
}

fn in_streams_group(guarantee: Guarantee) -> Arc<Topology> {
    word_count_with(|of| of.with_group_protocol(GroupProtocol::Streams).with_guarantee(guarantee))
}

pub(crate) fn runs(tasks: usize) -> impl Fn(&WorkerStatus) -> bool {
    move |status| status.state == WorkerState::Running && status.tasks.len() == tasks
}

pub(crate) async fn catch_up(worker: &WorkerHandle) {
    let caught_up = tokio::time::timeout(TIMEOUT, worker.caught_up()).await;
    caught_up.unwrap_or_else(|_| panic!("it stays behind: {:?}", worker.status())).unwrap();
}

/// Writes a line with twenty words to each partition.
pub(crate) async fn produce(cluster: &Cluster) {
    let line: String = (0..20).map(|i| format!("word{i} ")).collect();
    let record = |partition| ProducerRecord {
        partition: Some(partition),
        ..ProducerRecord::new("lines", Bytes::from(line.clone()))
    };
    cluster.produce(vec![record(0), record(1)]).await;
}

/// Asserts that the counts are those of `lines`; returns whether each word was counted in exactly
/// one result.
pub(crate) async fn assert_counts(cluster: &Cluster) -> bool {
    let lines = cluster.read("lines").await;
    let text = lines.iter().map(|line| str::from_utf8(line.value.as_ref().unwrap()).unwrap());
    let expected = words(&text.collect::<Vec<_>>());
    assert_eq!(cluster.latest("word-counts").await.0, expected);
    let mut results = cluster.read("word-counts").await;
    let written = results.len();
    results.sort_by_key(|result| (result.key.clone(), result.value.clone()));
    results.dedup_by_key(|result| (result.key.clone(), result.value.clone()));
    results.len() == written
}

/// Produces lines until `work` completes.
async fn under_load<T>(cluster: &Cluster, work: impl Future<Output = T>) -> T {
    let is_done = std::cell::Cell::new(false);
    let load = async {
        while !is_done.get() {
            produce(cluster).await;
            tokio::time::sleep(Duration::from_millis(30)).await;
        }
    };
    let work = async {
        let done = work.await;
        is_done.set(true);
        done
    };
    tokio::join!(load, work).1
}

/// The example as a worker, which is killed when this is dropped.
struct Process(Child);

impl Process {
    fn start(cluster: &Cluster, state_dir: &Path, guarantee: Guarantee) -> Process {
        let mut command = Command::new(examples::path("word_count"));
        command.arg(cluster.bootstrap()).arg(state_dir).arg("group.protocol=streams");
        command.arg(format!("processing.guarantee={guarantee}"));
        Process(command.stdout(Stdio::null()).spawn().unwrap())
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.0.kill().unwrap();
        self.0.wait().unwrap();
    }
}

/// Sessions never expire here: a stopping worker must leave, and a killed one must be removed by
/// its successor in the same directory.
async fn join_leave_and_kill(guarantee: Guarantee) -> bool {
    let cluster = cluster(LONG_SESSION_TIMEOUT_MS).await;
    let topology = in_streams_group(guarantee);
    let dirs = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let last = under_load(&cluster, async {
        let first = cluster.worker("word-count", &topology, dirs[0].path()).await;
        wait_for(&first, |status| runs(4)(status) && status.commits > 0).await;
        let killed = Process::start(&cluster, dirs[1].path(), guarantee);
        let shared = wait_for(&first, runs(2)).await;
        wait_for(&first, |status| status.commits > shared.commits + 5).await;
        drop(killed);
        let last = cluster.worker("word-count", &topology, dirs[1].path()).await;
        wait_for(&last, |status| runs(2)(status) && status.commits > 0).await;
        first.shutdown().await;
        wait_for(&last, runs(4)).await;
        last
    })
    .await;
    catch_up(&last).await;
    let is_once = assert_counts(&cluster).await;
    last.shutdown().await;
    cluster.shutdown().await;
    is_once
}

#[tokio::test(flavor = "multi_thread")]
async fn counts_are_exact_while_workers_join_leave_and_are_killed() {
    join_leave_and_kill(Guarantee::AtLeastOnce).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn results_are_written_once_with_transactions() {
    assert!(join_leave_and_kill(Guarantee::ExactlyOnceV2).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn worker_paused_past_session_timeout_loses_tasks_and_rejoins() {
    let cluster = cluster("2000").await;
    let guarantee = Guarantee::AtLeastOnce;
    let dirs = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let other = cluster.worker("word-count", &in_streams_group(guarantee), dirs[0].path()).await;
    wait_for(&other, runs(4)).await;
    let sleeper = Process::start(&cluster, dirs[1].path(), guarantee);
    under_load(&cluster, async {
        let shared = wait_for(&other, runs(2)).await;
        wait_for(&other, |status| status.commits > shared.commits + 5).await;
        signal(&sleeper.0, "-STOP");
        let alone = wait_for(&other, runs(4)).await;
        wait_for(&other, |status| status.commits > alone.commits).await;
        signal(&sleeper.0, "-CONT");
        wait_for(&other, runs(2)).await;
    })
    .await;
    // Stale results of the paused worker may have arrived after newer ones. It processes the first
    // round only after sending all of them.
    for _ in 0..2 {
        produce(&cluster).await;
        catch_up(&other).await;
    }
    assert_counts(&cluster).await;
    drop(sleeper);
    other.shutdown().await;
    cluster.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rebalance_stops_only_moved_tasks_and_reroutes_queries() {
    let cluster = cluster(LONG_SESSION_TIMEOUT_MS).await;
    let topology = word_count_with(|of| {
        of.with_group_protocol(GroupProtocol::Streams).with_queryable_store("counts").unwrap()
    });
    // A task counts from 0 when it is opened.
    let processed = |status: WorkerStatus| -> BTreeMap<String, u64> {
        status.tasks.into_iter().map(|task| (task.id, task.processed)).collect()
    };
    let (first, _dir) = queries::worker(&cluster, &topology).await;
    produce(&cluster).await;
    catch_up(&first).await;
    let before = processed(wait_for(&first, runs(4)).await);
    assert!(before.values().all(|count| *count > 0), "{before:?}");

    let (second, _dir) = queries::worker(&cluster, &topology).await;
    wait_for(&second, runs(2)).await;
    let kept = processed(wait_for(&first, runs(2)).await);
    assert!(kept.iter().all(|(id, count)| before[id] == *count), "{before:?} {kept:?}");
    for worker in [&first, &second] {
        let all = queries::response::<String, i64>(worker, "counts", Query::range(..));
        let all = tokio::time::timeout(TIMEOUT, all).await.unwrap();
        assert_eq!(all.rows.iter().map(|row| row.value).collect::<Vec<_>>(), [2; 20]);
    }

    second.shutdown().await;
    let after = processed(wait_for(&first, runs(4)).await);
    assert!(kept.iter().all(|(id, count)| after[id] == *count), "{kept:?} {after:?}");
    assert_eq!(first.status().restarts, 0);
    first.shutdown().await;
    cluster.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn failed_worker_leaves_the_group() {
    let cluster = cluster(LONG_SESSION_TIMEOUT_MS).await;
    let dir = tempfile::tempdir().unwrap();
    let stop = ErrorHandlers::new(ErrorHandler::Stop, ErrorHandler::Stop, ErrorHandler::Stop);
    let topology = word_count_with(|of| {
        of.with_group_protocol(GroupProtocol::Streams).with_error_handlers(stop)
    });
    let worker = cluster.worker("app", &topology, dir.path()).await;
    wait_for(&worker, runs(4)).await;
    let limit = ("max.message.bytes".to_owned(), client::ConfigOp::Set("20".to_owned()));
    cluster.admin.alter_topic_configs("word-counts", vec![limit]).await.unwrap();
    under_load(&cluster, wait_for(&worker, |status| status.state == WorkerState::Error)).await;
    assert_eq!(cluster.admin.describe_group("app").await.unwrap().members, []);
    worker.shutdown().await;
    cluster.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn app_changes_its_protocol_and_keeps_its_state_and_offsets() {
    let cluster = cluster(LONG_SESSION_TIMEOUT_MS).await;
    let dirs = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let classic = word_count();
    let streams = in_streams_group(Guarantee::AtLeastOnce);
    for (used, other) in [(&classic, &streams), (&streams, &classic), (&classic, &streams)] {
        let worker = cluster.worker("app", used, dirs[0].path()).await;
        produce(&cluster).await;
        catch_up(&worker).await;
        assert!(assert_counts(&cluster).await, "no line is read again");
        assert_eq!(worker.status().restored, 0);
        let rejected = cluster.worker("app", other, dirs[1].path()).await;
        let advice = "stop all workers that use it";
        wait_for(&rejected, |status| status.message.as_ref().is_some_and(|m| m.contains(advice)))
            .await;
        rejected.shutdown().await;
        worker.shutdown().await;
    }
    cluster.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn reports_remedy_when_brokers_lack_streams_groups() {
    let cluster =
        Cluster::start_with(&[("group.coordinator.rebalance.protocols", "classic")]).await;
    cluster.create(&[("lines", 1), ("word-counts", 1)]).await;
    let dir = tempfile::tempdir().unwrap();
    let worker = cluster.worker("app", &in_streams_group(Guarantee::AtLeastOnce), dir.path()).await;
    let advice = "or use the group protocol classic";
    wait_for(&worker, |status| status.message.as_ref().is_some_and(|m| m.contains(advice))).await;
    worker.shutdown().await;
    cluster.shutdown().await;
}
