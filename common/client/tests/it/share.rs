//! The share consumer and the administration of share groups.

use std::time::Duration;

use broker_testing::TestBroker;
use client::AcknowledgeType::{Accept, Reject, Release, Renew};
use client::{
    Client, ClientConfig, ConsumeError, NewTopic, ProducerConfig, ProducerRecord, ShareConsumer,
    ShareRecord, TopicPartition, TransactionConfig, TransactionalProducer,
};
use protocol::ErrorCode;

use crate::cluster::{Cluster, TIMEOUT, group_name, numbered, read, texts, write};

/// Creates a group at the start of a new topic.
async fn queue(cluster: &Cluster) -> (Client, String, TopicPartition) {
    let client = cluster.client();
    let group = group_name();
    let id = TopicPartition::new(cluster.topic(1).await, 0);
    client.admin().alter_share_group_offsets(&group, &[(id.clone(), 0)]).await.unwrap();
    (client, group, id)
}

fn attempts(jobs: &[ShareRecord]) -> Vec<(i64, i16)> {
    jobs.iter().map(|job| (job.record.offset, job.delivery_count)).collect()
}

#[tokio::test]
async fn members_share_a_partition_and_redeliver_only_unfinished_records() {
    let cluster = Cluster::start().await;
    let (client, group, id) = queue(&cluster).await;
    write(&client, &id.topic, 0, &numbered(5)).await;
    let mut first = ShareConsumer::new(&client, &group, &[id.topic.as_str()]);
    let mut second = ShareConsumer::new(&client, &group, &[id.topic.as_str()]);
    let jobs = first.poll(4, TIMEOUT).await.unwrap();
    assert_eq!(attempts(&jobs), [(0, 1), (1, 1), (2, 1), (3, 1)]);
    assert_eq!(attempts(&second.poll(4, TIMEOUT).await.unwrap()), [(4, 1)]);

    first.acknowledge(jobs.iter().rev().chain(&jobs), Renew).await.unwrap();
    for (job, outcome) in jobs.iter().zip([Accept, Release, Reject]) {
        first.acknowledge([job], outcome).await.unwrap();
    }
    assert_eq!(attempts(&second.poll(4, TIMEOUT).await.unwrap()), [(1, 2)]);
    let error = first.acknowledge([&jobs[1]], Accept).await.unwrap_err();
    assert!(error.to_string().contains("INVALID_RECORD_STATE"), "{error}");
    first.close().await;
    assert_eq!(attempts(&second.poll(4, TIMEOUT).await.unwrap()), [(3, 2)]);

    let admin = client.admin();
    let described = admin.describe_group(&group).await.unwrap();
    assert_eq!((described.protocol_type.as_str(), described.members.len()), ("share", 1));
    assert_eq!(described.members[0].assigned_partitions(), std::slice::from_ref(&id));
    assert_eq!(admin.share_group_offsets(&group).await.unwrap()[&id].lag, Some(3));
    assert_eq!(admin.committed_offsets(&group).await.unwrap()[&id], 1);
    let topics = [id.topic.to_string()];
    let error = admin.delete_share_group_offsets(&group, &topics).await.unwrap_err();
    assert_eq!(error.code(), Some(ErrorCode::NON_EMPTY_GROUP));
    second.close().await;
    assert_eq!(
        admin.delete_share_group_offsets(&group, &topics).await.unwrap()[&topics[0]],
        Ok(())
    );
    assert!(admin.committed_offsets(&group).await.unwrap().is_empty());
}

#[tokio::test]
async fn transaction_markers_are_finished_without_being_delivered() {
    let cluster = Cluster::start().await;
    let (client, group, id) = queue(&cluster).await;
    let producer = TransactionalProducer::new(
        &client,
        ProducerConfig::default(),
        TransactionConfig::new(&group),
    );
    producer.init_transactions().await.unwrap();
    for _ in 0..2 {
        producer.begin_transaction().await.unwrap();
        drop(producer.send(ProducerRecord::new(id.topic.clone(), "job")).await.unwrap());
        producer.commit_transaction().await.unwrap();
    }
    let mut consumer = ShareConsumer::new(&client, &group, &[id.topic.as_str()]);
    for offset in [0, 2] {
        let jobs = consumer.poll(1, TIMEOUT).await.unwrap();
        assert_eq!(attempts(&jobs), [(offset, 1)]);
        consumer.acknowledge(&jobs, Accept).await.unwrap();
    }
    assert!(client.admin().committed_offsets(&group).await.unwrap()[&id] >= 2);
}

#[tokio::test]
async fn poll_fails_if_the_id_belongs_to_a_consumer_group() {
    let cluster = Cluster::start().await;
    let (client, _, id) = queue(&cluster).await;
    let group = group_name();
    client.admin().alter_offsets(&group, &[(id.clone(), 0)]).await.unwrap();
    let mut consumer = ShareConsumer::new(&client, &group, &[id.topic.as_str()]);
    // Spawning also checks that the future is `Send`.
    let result = tokio::spawn(async move { consumer.poll(1, TIMEOUT).await }).await.unwrap();
    let Err(ConsumeError::Client(error)) = result else { panic!("{result:?}") };
    assert_eq!(error.code(), Some(ErrorCode::GROUP_ID_NOT_FOUND));
}

#[tokio::test]
async fn resumes_after_a_cancelled_poll_and_a_broker_restart() {
    let mut broker = TestBroker::start(&[]).await;
    let client = Client::new(ClientConfig::new(&broker.bootstrap()));
    client.admin().create_topics(vec![NewTopic::new("t").with_partitions(1)]).await.unwrap();
    write(&client, "t", 0, &numbered(2)).await;
    client
        .admin()
        .alter_share_group_offsets("g", &[(TopicPartition::new("t", 0), 0)])
        .await
        .unwrap();
    let mut consumer = ShareConsumer::new(&client, "g", &["t"]);
    let jobs = consumer.poll(2, TIMEOUT).await.unwrap();
    tokio::time::timeout(Duration::from_millis(50), consumer.poll(1, TIMEOUT)).await.unwrap_err();
    consumer.acknowledge(&jobs[..1], Accept).await.unwrap();

    broker.stop().await;
    broker.restart().await;
    consumer.acknowledge(&jobs[1..], Accept).await.unwrap_err();
    let jobs = consumer.poll(2, TIMEOUT).await.unwrap();
    assert_eq!(jobs[0].record.offset, 1);
    consumer.acknowledge(&jobs, Accept).await.unwrap();
}

#[tokio::test]
async fn work_queue_example_keeps_an_invalid_job() {
    let cluster = Cluster::start().await;
    let client = cluster.client();
    let letters =
        NewTopic::new("dlq.jobs").with_config("errors.deadletterqueue.group.enable", "true");
    for topic in [NewTopic::new("jobs"), NewTopic::new("results"), letters] {
        cluster.create(topic).await;
    }
    write(&client, "jobs", 0, &["twelve".to_owned(), "12".to_owned()]).await;
    let _worker = tokio::process::Command::new(broker_testing::examples::path("work_queue"))
        .env_clear()
        .env("KAFKA_BOOTSTRAP_SERVERS", &cluster.bootstrap)
        .kill_on_drop(true)
        .spawn()
        .unwrap();
    assert_eq!(texts(&read(&client, "results", 1).await), ["12 squared is 144"]);
    assert_eq!(texts(&read(&client, "dlq.jobs", 1).await), ["twelve"]);
}
