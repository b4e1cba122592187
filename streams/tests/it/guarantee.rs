//! The default processing guarantee of a stateful app.

use crate::support::{Cluster, NEVER_MS, wait_for, word_count, words};
use client::{
    AssignmentStrategy, Connection, ConnectionConfig, Consumer, ConsumerConfig, ProducerRecord,
};
use protocol::messages::UpdateFeaturesRequest;
use protocol::messages::update_features_request::FeatureUpdateKey;
use std::sync::Arc;
use std::time::Duration;
use streams::Guarantee::{AtLeastOnce, ExactlyOnceV2};
use streams::WorkerState;
use tokio::time::timeout;

const TIMEOUT: Duration = Duration::from_secs(60);
const POLL: Duration = Duration::from_millis(20);

pub(crate) async fn turn_transactions_off(cluster: &Cluster) {
    const SAFE_DOWNGRADE: i8 = 2;
    let config = ConnectionConfig {
        client_id: "test".to_owned(),
        connect_timeout: TIMEOUT,
        request_timeout: TIMEOUT,
        max_response_bytes: 1 << 20,
    };
    let update = FeatureUpdateKey {
        feature: "transaction.version".into(),
        max_version_level: 0,
        upgrade_type: SAFE_DOWNGRADE,
        ..Default::default()
    };
    let request = UpdateFeaturesRequest { feature_updates: vec![update], ..Default::default() };
    let connection = Connection::open(&cluster.bootstrap(), config).await.unwrap();
    assert_eq!(connection.call(&request).await.unwrap().error_code, 0);
}

async fn join_as_legacy_worker(cluster: &Cluster) -> Consumer {
    let config = ConsumerConfig {
        group_id: Some("app".to_owned()),
        group_instance_id: Some("app-Zk3vN0aQRhuX1cT5yLw8Pg-1c291ca3".to_owned()),
        session_timeout_ms: 3_000,
        heartbeat_interval_ms: 100,
        ..ConsumerConfig::default()
    };
    let old =
        Consumer::classic(&cluster.client, config).with_strategy(AssignmentStrategy::OnlyRange);
    old.subscribe(vec!["other".to_owned()]).unwrap();
    let join = async {
        while old.assignment().is_empty() {
            old.poll(POLL).await.unwrap();
        }
    };
    timeout(TIMEOUT, join).await.unwrap();
    old
}

#[tokio::test(flavor = "multi_thread")]
async fn uses_transactions_only_if_brokers_support_them() {
    for guarantee in [ExactlyOnceV2, AtLeastOnce] {
        let cluster = Cluster::start().await;
        if guarantee == AtLeastOnce {
            turn_transactions_off(&cluster).await;
        }
        cluster.create(&[("lines", 1), ("word-counts", 1)]).await;
        cluster.produce_lines(&["a b a"]).await;
        let dir = tempfile::tempdir().unwrap();
        let worker = cluster.worker_with_interval("app", &word_count(), dir.path(), NEVER_MS).await;
        timeout(TIMEOUT, worker.caught_up()).await.unwrap().unwrap();
        assert_eq!(cluster.latest("word-counts").await, (words(&["a b a"]), 3));
        assert_eq!((worker.guarantee(), worker.status().restarts), (guarantee, 0));
        worker.shutdown().await;
        cluster.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn defers_transactions_until_last_legacy_worker_leaves() {
    let cluster = Cluster::start_with(&[("group.min.session.timeout.ms", "1000")]).await;
    cluster.create(&[("lines", 1), ("word-counts", 1), ("other", 1)]).await;
    let old = join_as_legacy_worker(&cluster).await;
    cluster.produce_lines(&["a b a"]).await;
    let dir = tempfile::tempdir().unwrap();
    let worker = cluster.worker("app", &word_count(), dir.path()).await;
    let stay = async {
        while worker.status().emitted < 6 {
            old.poll(POLL).await.unwrap();
        }
    };
    timeout(TIMEOUT, stay).await.unwrap();
    assert_eq!(worker.guarantee(), AtLeastOnce);

    old.close().await;
    wait_for(&worker, |s| worker.guarantee() == ExactlyOnceV2 && s.state == WorkerState::Running)
        .await;
    cluster.produce_lines(&["a"]).await;
    timeout(TIMEOUT, worker.caught_up()).await.unwrap().unwrap();
    assert_eq!(cluster.latest("word-counts").await, (words(&["a b a a"]), 4));
    assert_eq!(worker.status().restarts, 0);

    let old = join_as_legacy_worker(&cluster).await;
    wait_for(&worker, |s| s.message.as_ref().is_some_and(|text| text.contains("release 0.1")))
        .await;
    old.close().await;
    wait_for(&worker, |s| s.state == WorkerState::Running && s.message.is_none()).await;
    worker.shutdown().await;
    cluster.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn runs_without_coordinator_or_producer_id() {
    for config in
        [("transaction.state.log.replication.factor", "3"), ("transaction.max.timeout.ms", "1000")]
    {
        let cluster = Cluster::start_with(&[config]).await;
        cluster.create(&[("lines", 1), ("word-counts", 1)]).await;
        cluster.produce_lines(&["a b a"]).await;
        let dir = tempfile::tempdir().unwrap();
        let worker = cluster.worker("app", &word_count(), dir.path()).await;
        timeout(TIMEOUT, worker.caught_up()).await.unwrap().unwrap();
        assert_eq!(cluster.latest("word-counts").await, (words(&["a b a"]), 3));
        assert_eq!((worker.guarantee(), worker.status().restarts), (AtLeastOnce, 0));
        worker.shutdown().await;
        cluster.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn survives_step_slower_than_initial_transaction_timeout() {
    let often = ("transaction.abort.timed.out.transaction.cleanup.interval.ms", "100");
    let cluster = Cluster::start_with(&[often]).await;
    cluster.create(&[("lines", 2), ("word-counts", 1)]).await;
    // The first task opens the transaction in which the second is slow.
    let mut lines = vec!["quick"; 100];
    lines.push("slow");
    let record = |line: &&'static str| ProducerRecord {
        partition: Some(i32::from(*line == "slow")),
        ..ProducerRecord::new("lines", *line).with_key(*line)
    };
    cluster.produce(lines.iter().map(record).collect()).await;
    let builder = streams::StreamsBuilder::new();
    builder
        .stream::<String, String>("lines")
        .map_values(|line: String| {
            if line == "slow" {
                std::thread::sleep(Duration::from_secs(11));
            }
            line
        })
        .group_by_key("by-line")
        .count("counts")
        .to_stream()
        .to("word-counts");
    let topology = Arc::new(builder.build().unwrap());
    let dir = tempfile::tempdir().unwrap();
    let worker = cluster.worker("app", &topology, dir.path()).await;
    timeout(TIMEOUT * 2, worker.caught_up()).await.unwrap().unwrap();
    assert_eq!(cluster.latest("word-counts").await, (words(&lines), lines.len()));
    assert_eq!(worker.guarantee(), ExactlyOnceV2);
    worker.shutdown().await;
    cluster.shutdown().await;
}
