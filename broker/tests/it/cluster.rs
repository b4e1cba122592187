//! Acknowledged records survive stopping or killing any of three brokers.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use client::{
    Acks, AutoOffsetReset, Client, Consumer, ConsumerConfig, NewTopic, Producer, ProducerConfig,
    ProducerRecord, TopicPartition,
};

use crate::support::reserve_addresses;
use crate::test_cluster::Cluster;

/// Timeout that only a hung test reaches.
const TIMEOUT: Duration = Duration::from_secs(60);

pub(crate) async fn create(client: &Client, topic: &str, partitions: i32) {
    let topic = NewTopic::new(topic).with_partitions(partitions);
    for (_, created) in client.admin().create_topics(vec![topic]).await.unwrap() {
        created.unwrap();
    }
}

pub(crate) fn producer(client: &Client) -> Producer {
    let config = ProducerConfig { acks: Acks::All, linger_ms: 0, ..Default::default() };
    Producer::new(client, config)
}

pub(crate) async fn write(producer: &Producer, topic: &'static str, range: std::ops::Range<usize>) {
    for i in range {
        let record = ProducerRecord::new(topic, format!("{i}"));
        let delivery = producer.send(record).await.unwrap();
        tokio::time::timeout(TIMEOUT, delivery).await.expect("a write hangs").unwrap();
    }
}

/// Reads all values of a topic up to the end offsets.
pub(crate) async fn read_all(
    client: &Client,
    topic: &'static str,
    partitions: i32,
    count: usize,
) -> Vec<usize> {
    let config = ConsumerConfig {
        auto_offset_reset: AutoOffsetReset::Earliest,
        ..ConsumerConfig::default()
    };
    let consumer = Consumer::new(client, config);
    consumer.assign((0..partitions).map(|p| TopicPartition::new(topic, p)).collect());
    let mut values = Vec::new();
    let started = Instant::now();
    while values.len() < count && started.elapsed() < TIMEOUT {
        for record in consumer.poll(Duration::from_millis(200)).await.unwrap() {
            let text = String::from_utf8(record.value.unwrap().to_vec()).unwrap();
            values.push(text.parse().unwrap());
        }
    }
    values
}

pub(crate) async fn in_sync(client: &Client, topic: &str) {
    let started = Instant::now();
    loop {
        let described = client.admin().describe_topics(&[topic.to_owned()]).await.unwrap();
        if described[0].partitions.iter().all(|p| p.isr.len() == 3 && p.leader >= 0) {
            return;
        }
        assert!(started.elapsed() < TIMEOUT, "never in sync: {described:?}");
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn producer_ids_are_unique_across_brokers() {
    let cluster = Cluster::start(3).await;
    let mut ids = BTreeSet::new();
    for addr in &cluster.addrs {
        let mut conn = crate::wire::Conn::connect(*addr).await;
        for _ in 0..3 {
            assert!(ids.insert(crate::idempotence::producer_id(&mut conn).await));
        }
    }
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn acknowledged_records_survive_loss_of_each_broker() {
    let mut cluster = Cluster::start(3).await;
    let client = cluster.client();
    create(&client, "t", 3).await;
    let producer = producer(&client);
    write(&producer, "t", 0..100).await;
    for id in 0..3 {
        let from = 100 + id * 200;
        cluster.stop(id).await;
        write(&producer, "t", from..from + 100).await;
        cluster.restart(id).await;
        in_sync(&client, "t").await;
        cluster.kill(id).await;
        write(&producer, "t", from + 100..from + 200).await;
        cluster.restart(id).await;
        in_sync(&client, "t").await;
    }
    let mut values = read_all(&client, "t", 3, 700).await;
    values.sort_unstable();
    assert_eq!(values, (0..700).collect::<Vec<_>>());
    cluster.end().await;
}

/// All addresses change after an outage. The others are given broker 0's address, and it learns
/// theirs from their requests.
#[tokio::test(flavor = "multi_thread")]
async fn voters_reconnect_after_all_addresses_change() {
    let mut cluster = Cluster::start(3).await;
    create(&cluster.client(), "before", 1).await;
    for id in 0..3 {
        cluster.kill(id).await;
    }
    cluster.addrs = reserve_addresses(3);
    cluster.voters[0] = cluster.addrs[0];
    for id in 0..3 {
        cluster.brokers[id] = Some(cluster.boot(id).await);
    }
    for broker in cluster.brokers.iter().flatten() {
        let ready = tokio::time::timeout(TIMEOUT, broker.ready()).await;
        ready.expect("they have not found each other").unwrap();
    }
    create(&cluster.client(), "after", 1).await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn simultaneous_outage_loses_no_records() {
    let mut cluster = Cluster::start(3).await;
    let client = cluster.client();
    create(&client, "t", 3).await;
    write(&producer(&client), "t", 0..100).await;
    for id in 0..3 {
        cluster.kill(id).await;
    }
    for id in 0..3 {
        cluster.brokers[id] = Some(cluster.boot(id).await);
    }
    for broker in cluster.brokers.iter().flatten() {
        broker.ready().await.unwrap();
    }
    write(&producer(&client), "t", 100..200).await;
    let mut values = read_all(&client, "t", 3, 200).await;
    values.sort_unstable();
    assert_eq!(values, (0..200).collect::<Vec<_>>());
    cluster.end().await;
}

/// The old topic's checkpoints must not make every replica of the new one report lost records.
#[tokio::test(flavor = "multi_thread")]
async fn recreates_deleted_topic_after_all_brokers_are_killed() {
    let mut cluster = Cluster::start(3).await;
    let client = cluster.client();
    create(&client, "t", 1).await;
    write(&producer(&client), "t", 0..10).await;
    // Forces every replica to write its checkpoints.
    let partition = TopicPartition::new("t", 0);
    let deleted = client.admin().delete_records(&[(partition, 5)]).await.unwrap();
    assert_eq!(*deleted[0].1.as_ref().unwrap(), 5);
    for (_, deleted) in client.admin().delete_topics(&["t".to_owned()]).await.unwrap() {
        deleted.unwrap();
    }
    let started = Instant::now();
    while (0..3).any(|id| cluster.data_dir(id).join("t-0").exists()) {
        assert!(started.elapsed() < TIMEOUT, "a replica of the deleted topic stays");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    for id in 0..3 {
        cluster.kill(id).await;
    }
    for id in 0..3 {
        cluster.brokers[id] = Some(cluster.boot(id).await);
    }
    for broker in cluster.brokers.iter().flatten() {
        broker.ready().await.unwrap();
    }
    let client = cluster.client();
    create(&client, "t", 1).await;
    write(&producer(&client), "t", 0..10).await;
    in_sync(&client, "t").await;
    cluster.end().await;
}
