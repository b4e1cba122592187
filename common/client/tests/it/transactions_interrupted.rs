//! Transactional calls that time out or are cancelled.

use std::time::Duration;

use client::{
    Client, ClientConfig, Consumer, GroupMetadata, ProducerConfig, ProducerRecord, TopicPartition,
    TransactionConfig, TransactionError, TransactionalProducer,
};
use protocol::{ApiKey, ErrorCode};

use crate::cluster::{Cluster, TIMEOUT, group_name, poll_until, texts};
use crate::proxy::Proxy;
use crate::transactions::{committed_only, ready, send};

/// Returns a producer with a short coordinator timeout.
async fn short_timeout_producer(client: &Client, id: &str) -> TransactionalProducer {
    // The first lookup waits for the coordinators to become available.
    ready(client, id).await;
    let config = ProducerConfig { max_block_ms: 2_000, ..ProducerConfig::default() };
    let producer = TransactionalProducer::new(client, config, TransactionConfig::new(id));
    producer.init_transactions().await.unwrap();
    producer
}

/// Writes one record in a separate transaction.
async fn write_committed(producer: &TransactionalProducer, topic: &str, value: &str) {
    producer.begin_transaction().await.unwrap();
    send(producer, topic, &[value.to_owned()]).await;
    producer.commit_transaction().await.unwrap();
}

/// Asserts that exactly these records are committed.
async fn check_committed(cluster: &Cluster, topic: &str, want: &[&str]) {
    let consumer = Consumer::new(&cluster.client(), committed_only());
    consumer.assign(vec![TopicPartition::new(topic.to_owned(), 0)]);
    let mut seen = poll_until(&consumer, want.len()).await;
    seen.extend(consumer.poll(Duration::from_millis(50)).await.unwrap());
    assert_eq!(texts(&seen), want);
}

#[tokio::test]
async fn caller_retries_timed_out_commit() {
    let cluster = Cluster::start().await;
    let topic = cluster.topic(1).await;
    let proxy = Proxy::start(&cluster.bootstrap);
    // Only the call's own timeout applies.
    let client = Client::new(ClientConfig { request_timeout_ms: u32::MAX, ..proxy.config() });
    let producer = short_timeout_producer(&client, &topic).await;
    producer.begin_transaction().await.unwrap();
    send(&producer, &topic, &["once".to_owned()]).await;
    proxy.hang_next(ApiKey::EndTxn);
    let committed = tokio::time::timeout(TIMEOUT, producer.commit_transaction()).await;
    let ambiguous = committed.unwrap().unwrap_err();
    assert!(ambiguous.is_retriable(), "{ambiguous}");
    let early = producer.abort_transaction().await;
    assert!(matches!(early, Err(TransactionError::OutOfOrder { .. })), "{early:?}");
    producer.commit_transaction().await.unwrap();
    write_committed(&producer, &topic, "later").await;
    check_committed(&cluster, &topic, &["once", "later"]).await;
}

#[tokio::test]
async fn close_completes_cancelled_commit() {
    let cluster = Cluster::start().await;
    let topic = cluster.topic(1).await;
    let proxy = Proxy::start(&cluster.bootstrap);
    let producer = ready(&proxy.client(), &topic).await;
    producer.begin_transaction().await.unwrap();
    send(&producer, &topic, &["committed".to_owned()]).await;
    proxy.lose(ApiKey::EndTxn, u32::MAX);
    let committing = producer.commit_transaction();
    assert!(tokio::time::timeout(Duration::from_millis(200), committing).await.is_err());
    proxy.lose(ApiKey::EndTxn, 0);
    producer.close().await.unwrap();
    check_committed(&cluster, &topic, &["committed"]).await;
}

#[tokio::test]
async fn cancelled_send_offsets_prevents_commit() {
    let cluster = Cluster::start().await;
    let topic = cluster.topic(1).await;
    let proxy = Proxy::start(&cluster.bootstrap);
    let producer = ready(&proxy.client(), &topic).await;
    producer.begin_transaction().await.unwrap();
    proxy.lose(ApiKey::TxnOffsetCommit, u32::MAX);
    let metadata = GroupMetadata::of_group(group_name());
    let offsets = [(TopicPartition::new(topic.clone(), 0), 1)];
    let sending = producer.send_offsets_to_transaction(&offsets, &metadata);
    assert!(tokio::time::timeout(Duration::from_millis(200), sending).await.is_err());
    proxy.lose(ApiKey::TxnOffsetCommit, 0);
    assert!(producer.commit_transaction().await.unwrap_err().is_abortable());
    producer.abort_transaction().await.unwrap();
    write_committed(&producer, &topic, "later").await;
    check_committed(&cluster, &topic, &["later"]).await;
}

/// In the first protocol, the coordinator may have started a transaction without the producer
/// knowing.
#[tokio::test]
async fn add_partition_timeout_is_abortable() {
    let cluster = Cluster::with_transaction_v1().await;
    let topic = cluster.topic(1).await;
    let proxy = Proxy::start(&cluster.bootstrap);
    let producer = short_timeout_producer(&proxy.client(), &topic).await;
    producer.begin_transaction().await.unwrap();
    proxy.lose(ApiKey::AddPartitionsToTxn, u32::MAX);
    let sent = producer.send(ProducerRecord::new(topic.clone(), "lost")).await;
    assert!(sent.unwrap_err().is_abortable());
    proxy.lose(ApiKey::AddPartitionsToTxn, 0);
    producer.abort_transaction().await.unwrap();
    write_committed(&producer, &topic, "later").await;
    check_committed(&cluster, &topic, &["later"]).await;
}

#[tokio::test]
async fn add_offsets_timeout_is_abortable() {
    let cluster = Cluster::with_transaction_v1().await;
    let topic = cluster.topic(1).await;
    let proxy = Proxy::start(&cluster.bootstrap);
    let producer = short_timeout_producer(&proxy.client(), &topic).await;
    producer.begin_transaction().await.unwrap();
    proxy.lose(ApiKey::AddOffsetsToTxn, u32::MAX);
    let metadata = GroupMetadata::of_group(group_name());
    let offsets = [(TopicPartition::new(topic.clone(), 0), 1)];
    let sent = producer.send_offsets_to_transaction(&offsets, &metadata).await;
    assert!(sent.unwrap_err().is_abortable());
    proxy.lose(ApiKey::AddOffsetsToTxn, 0);
    producer.abort_transaction().await.unwrap();
    write_committed(&producer, &topic, "later").await;
    check_committed(&cluster, &topic, &["later"]).await;
}

#[tokio::test]
async fn unauthorized_group_is_abortable() {
    let cluster = Cluster::start().await;
    let topic = cluster.topic(1).await;
    let proxy = Proxy::start(&cluster.bootstrap);
    let producer = ready(&proxy.client(), &topic).await;
    producer.begin_transaction().await.unwrap();
    proxy.fail_next(ApiKey::FindCoordinator, ErrorCode::GROUP_AUTHORIZATION_FAILED);
    let metadata = GroupMetadata::of_group(group_name());
    let offsets = [(TopicPartition::new(topic.clone(), 0), 1)];
    let sent = producer.send_offsets_to_transaction(&offsets, &metadata).await;
    assert!(sent.unwrap_err().is_abortable());
    producer.abort_transaction().await.unwrap();
    write_committed(&producer, &topic, "later").await;
    check_committed(&cluster, &topic, &["later"]).await;
}
