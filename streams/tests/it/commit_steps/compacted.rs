//! An app with the default guarantee crashes mid-commit, and its changelog is compacted before
//! restoration.

use super::proxy::{Kill, KillPoint, Process, Proxy};
use super::step::Step;
use super::{PAUSE, TIMEOUT};
use crate::crash::spawn_example;
use crate::guarantee::turn_transactions_off;
use crate::support::{Cluster, word_count, words};
use client::{
    AutoOffsetReset, Consumer, ConsumerConfig, OffsetSpec, ProducerConfig, TopicPartition,
    TransactionConfig, TransactionalProducer,
};
use std::collections::BTreeSet;
use std::path::Path;
use streams::DataProblems;
use tokio::time::{sleep, timeout};

const APP: &str = "word-count";
const CHANGELOG: &str = "word-count-counts-changelog";

async fn count(cluster: &Cluster, text: &str, state_dir: &Path) -> DataProblems {
    cluster.produce_lines(&[text]).await;
    let worker = cluster.worker(APP, &word_count(), state_dir).await;
    worker.caught_up().await.unwrap();
    let problems = worker.data_problems();
    worker.shutdown().await;
    problems
}

/// Whether a word has several records in the changelog, committed or not.
async fn has_superseded_rows(cluster: &Cluster) -> bool {
    let id = TopicPartition::new(CHANGELOG, 0);
    let listed = cluster.admin.list_offsets(&[(id.clone(), OffsetSpec::Latest)]).await;
    let end = listed[0].1.as_ref().unwrap().offset;
    let config = ConsumerConfig {
        auto_offset_reset: AutoOffsetReset::Earliest,
        ..ConsumerConfig::default()
    };
    let consumer = Consumer::new(&cluster.client, config);
    let mut keys = Vec::new();
    consumer.assign(vec![id.clone()]);
    while consumer.position(&id).is_none_or(|position| position < end) {
        keys.extend(consumer.poll(PAUSE).await.unwrap().into_iter().filter_map(|r| r.key));
    }
    keys.retain(|key| key.starts_with(b"word"));
    keys.iter().collect::<BTreeSet<_>>().len() < keys.len()
}

async fn start_cluster() -> Cluster {
    let often = [("log.cleaner.backoff.ms", "10"), ("log.retention.check.interval.ms", "100")];
    let cluster = Cluster::start_with(&often).await;
    cluster.create(&[("lines", 1), ("word-counts", 1)]).await;
    // All batches of the worker are then so small that a commit takes several requests.
    cluster.configure("word-counts", &[("max.message.bytes", "2000")]).await;
    cluster
}

fn many_words() -> String {
    (0..300).map(|i| format!("word{i} ")).collect()
}

/// Counts `text` once, and kills the worker during the commit of a second count.
async fn crash_during_commit(cluster: &Cluster, text: &str, dir: &Path) {
    count(cluster, text, dir).await;
    cluster.produce_lines(&[text]).await;
    let kill = Kill { at: (Step::Changelogs, KillPoint::After), spared: 0 };
    let proxy = Proxy::start(cluster.bootstrap().parse().unwrap(), kill, |proxy| {
        Process(spawn_example("word_count", &proxy.to_string(), dir))
    });
    while proxy.killed_at().is_none() {
        sleep(PAUSE).await;
    }
    assert!(has_superseded_rows(cluster).await);
}

async fn compact_and_lose_state(cluster: &mut Cluster, dir: &Path) {
    let eager =
        [("segment.ms", "1"), ("max.compaction.lag.ms", "1"), ("min.cleanable.dirty.ratio", "0")];
    cluster.configure(CHANGELOG, &eager).await;
    // Only segments that are on the disk are compacted.
    cluster.restart().await;
    while has_superseded_rows(cluster).await {
        sleep(PAUSE).await;
    }
    std::fs::remove_dir_all(dir.join("state")).unwrap();
}

/// Ends the worker's transaction, as its timeout would.
async fn abort_transaction(cluster: &Cluster) {
    let name = cluster.admin.describe_group(APP).await.unwrap().members.remove(0).instance_id;
    let identity = TransactionConfig::new(name.unwrap());
    let producer = TransactionalProducer::new(&cluster.client, ProducerConfig::default(), identity);
    producer.init_transactions().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn counts_are_exact_when_changelog_is_compacted_before_restoration() {
    let test = async {
        let mut cluster = start_cluster().await;
        let text = many_words();
        let dir = tempfile::tempdir().unwrap();
        crash_during_commit(&cluster, &text, dir.path()).await;
        abort_transaction(&cluster).await;
        compact_and_lose_state(&mut cluster, dir.path()).await;

        let problems = count(&cluster, &text, dir.path()).await;
        assert!(problems.is_empty(), "{problems:?}");
        assert_eq!(cluster.latest("word-counts").await.0, words(&[text.as_str(); 3]));
        cluster.shutdown().await;
    };
    timeout(TIMEOUT, Box::pin(test)).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn reports_uncertain_state_when_partial_commit_without_transactions_is_compacted() {
    let test = async {
        let mut cluster = start_cluster().await;
        turn_transactions_off(&cluster).await;
        let text = many_words();
        let dir = tempfile::tempdir().unwrap();
        crash_during_commit(&cluster, &text, dir.path()).await;
        compact_and_lose_state(&mut cluster, dir.path()).await;

        let problems = count(&cluster, &text, dir.path()).await;
        let uncertain = problems.problems().iter().find(|it| it.reason == "UncertainState");
        assert_eq!(uncertain.map(|it| it.subject.as_str()), Some("counts"), "{problems:?}");
        cluster.shutdown().await;
    };
    timeout(TIMEOUT, Box::pin(test)).await.unwrap();
}
