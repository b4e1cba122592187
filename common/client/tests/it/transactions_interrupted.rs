//! Calls of a transactional producer that end without an answer: the time is up, or the caller stops waiting.

use std::time::Duration;

use client::{
    Client, ClientConfig, Consumer, GroupMetadata, ProducerConfig, ProducerRecord, TopicPartition,
    TransactionConfig, TransactionError, TransactionalProducer,
};
use protocol::{ApiKey, ErrorCode};

use crate::cluster::{Cluster, PATIENCE, group_name, poll_until, texts};
use crate::proxy::Proxy;
use crate::transactions::{committed_only, ready, send};

/// A producer that does not wait long for its coordinator.
async fn impatient(client: &Client, id: &str) -> TransactionalProducer {
    // The first one that asks for a coordinator waits until there are any.
    ready(client, id).await;
    let config = ProducerConfig { max_block_ms: 2_000, ..ProducerConfig::default() };
    let producer = TransactionalProducer::new(client, config, TransactionConfig::new(id));
    producer.init_transactions().await.unwrap();
    producer
}

/// Writes one record in a transaction of its own.
async fn write_committed(producer: &TransactionalProducer, topic: &str, value: &str) {
    producer.begin_transaction().await.unwrap();
    send(producer, topic, &[value.to_owned()]).await;
    producer.commit_transaction().await.unwrap();
}

/// Fails unless just these records are committed.
async fn check_committed(cluster: &Cluster, topic: &str, want: &[&str]) {
    let consumer = Consumer::new(&cluster.client(), committed_only());
    consumer.assign(vec![TopicPartition::new(topic.to_owned(), 0)]);
    let mut seen = poll_until(&consumer, want.len()).await;
    seen.extend(consumer.poll(Duration::from_millis(50)).await.unwrap());
    assert_eq!(texts(&seen), want);
}

#[tokio::test]
async fn a_commit_that_a_broker_does_not_answer_is_repeated_by_the_caller() {
    let cluster = Cluster::start().await;
    let topic = cluster.topic(1).await;
    let proxy = Proxy::start(&cluster.bootstrap);
    // The call ends when its own time is up.
    let client = Client::new(ClientConfig { request_timeout_ms: u32::MAX, ..proxy.config() });
    let producer = impatient(&client, &topic).await;
    producer.begin_transaction().await.unwrap();
    send(&producer, &topic, &["once".to_owned()]).await;
    proxy.hang_next(ApiKey::EndTxn);
    let committed = tokio::time::timeout(PATIENCE, producer.commit_transaction()).await;
    let doubtful = committed.unwrap().unwrap_err();
    assert!(doubtful.is_retriable(), "{doubtful}");
    let early = producer.abort_transaction().await;
    assert!(matches!(early, Err(TransactionError::OutOfOrder { .. })), "{early:?}");
    producer.commit_transaction().await.unwrap();
    write_committed(&producer, &topic, "later").await;
    check_committed(&cluster, &topic, &["once", "later"]).await;
}

#[tokio::test]
async fn closing_finishes_a_commit_that_the_caller_has_not_waited_for() {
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
async fn a_caller_that_stops_waiting_for_offsets_cannot_commit_without_them() {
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

/// Under the first protocol the coordinator may have a transaction that the producer has not been told of.
#[tokio::test]
async fn a_partition_whose_addition_was_not_answered_costs_the_transaction_only() {
    let cluster = Cluster::of_first_protocol().await;
    let topic = cluster.topic(1).await;
    let proxy = Proxy::start(&cluster.bootstrap);
    let producer = impatient(&proxy.client(), &topic).await;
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
async fn nor_does_a_group_whose_addition_was_not_answered() {
    let cluster = Cluster::of_first_protocol().await;
    let topic = cluster.topic(1).await;
    let proxy = Proxy::start(&cluster.bootstrap);
    let producer = impatient(&proxy.client(), &topic).await;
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
async fn a_group_that_may_not_be_used_costs_the_transaction_only() {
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
