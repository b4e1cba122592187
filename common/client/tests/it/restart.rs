//! Broker restarts.

use std::time::Duration;

use broker_testing::TestBroker;
use client::{
    Client, ClientConfig, Consumer, ConsumerConfig, Delivery, NewTopic, OffsetSpec, ProduceError,
    Producer, ProducerConfig, ProducerRecord, TopicPartition,
};

use crate::cluster::{TIMEOUT, from_start, group_name, numbered, read, texts};

async fn end(client: &Client) -> usize {
    let specs = [(TopicPartition::new("t", 0), OffsetSpec::Latest)];
    let listed = client.admin().list_offsets(&specs).await;
    listed[0].1.as_ref().unwrap().offset as usize
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn producer_and_group_resume_after_restart() {
    let mut broker = TestBroker::start(&[]).await;
    let address = broker.addr();
    let client = Client::new(ClientConfig {
        retry_backoff_max_ms: 100,
        ..ClientConfig::new(&address.to_string())
    });
    let topic = NewTopic::new("t").with_partitions(1);
    client.admin().create_topics(vec![topic]).await.unwrap()[0].1.as_ref().unwrap();
    let config = ConsumerConfig {
        group_id: Some(group_name()),
        heartbeat_interval_ms: 100,
        max_poll_records: 10,
        ..from_start()
    };
    let consumer = Consumer::new(&client, config);
    consumer.subscribe(vec!["t".to_owned()]).unwrap();
    let producer =
        Producer::new(&client, ProducerConfig { batch_size_bytes: 200, ..Default::default() });
    let mut deliveries: Vec<Delivery> = Vec::new();
    let mut seen = Vec::new();
    for (i, value) in numbered(600).into_iter().enumerate() {
        deliveries.push(producer.send(ProducerRecord::new("t", value)).await.unwrap());
        if i % 20 == 0 {
            for record in consumer.poll(Duration::from_millis(20)).await.unwrap() {
                consumer.commit(&[(record.topic_partition(), record.offset + 1)]).await.unwrap();
                seen.push(record);
            }
        }
        if i % 200 == 199 {
            broker.stop().await;
            broker.restart().await;
        }
    }
    let _reported_by_deliveries = producer.close().await;
    // Acknowledged records must be present. Those with an unknown outcome may be.
    let log = texts(&read(&client, "t", end(&client).await).await);
    let mut specs = Vec::new();
    for (delivery, value) in deliveries.into_iter().zip(numbered(600)) {
        match delivery.await {
            Ok(_) => specs.push(value),
            Err(ProduceError::Unknown { .. }) if log.contains(&value) => specs.push(value),
            Err(error) => assert!(matches!(error, ProduceError::Unknown { .. }), "{error}"),
        }
    }
    assert_eq!(log, specs, "each once, in order");
    let rest = async {
        while seen.len() < specs.len() {
            seen.extend(consumer.poll(Duration::from_millis(100)).await.unwrap());
        }
    };
    assert!(tokio::time::timeout(TIMEOUT, rest).await.is_ok(), "{} arrived", seen.len());
    assert_eq!(texts(&seen), specs, "the group saw each once, in order");
    consumer.close().await;
    broker.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn first_record_waits_for_brokers_beyond_retry_timeout() {
    let mut broker = TestBroker::start(&[]).await;
    let address = broker.addr();
    broker.stop().await;
    let client = Client::new(ClientConfig {
        retry_timeout_ms: 1_000,
        ..ClientConfig::new(&address.to_string())
    });
    let config = ProducerConfig { max_block_ms: i32::MAX.unsigned_abs(), ..Default::default() };
    let producer = Producer::new(&client, config);
    let sending = tokio::spawn({
        let producer = producer.clone();
        async move { producer.send(ProducerRecord::new("t", "first")).await }
    });
    // Other operations time out meanwhile.
    for _ in 0..2 {
        assert!(client.topic(&"t".into()).await.is_err());
    }
    broker.restart().await;
    sending.await.unwrap().unwrap().await.unwrap();
    producer.close().await.unwrap();
    let long_timeout = Client::new(ClientConfig::new(&address.to_string()));
    assert_eq!(texts(&read(&long_timeout, "t", 1).await), ["first"]);
    broker.stop().await;
}
