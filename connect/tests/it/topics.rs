//! Topics recreated under a sink, and delayed topic creation.

use client::{Client, ClientConfig, NewTopic, Producer, ProducerConfig, ProducerRecord};
use connect::config::Config;
use connect::config::connector::source_def;
use connect::runtime::topic_creation::TopicCreation;
use serde_json::json;

use crate::support::Platform;

/// Longer than any test.
const NEVER_MS: u32 = 3_600_000;

async fn create(platform: &Platform) {
    let made = platform.client().admin().create_topics(vec![NewTopic::new("t")]).await.unwrap();
    assert_eq!(made, [("t".to_owned(), Ok(()))]);
}

async fn create_again(platform: &Platform) {
    let deleted = platform.client().admin().delete_topics(&["t".to_owned()]).await.unwrap();
    assert_eq!(deleted, [("t".to_owned(), Ok(()))]);
    create(platform).await;
}

async fn write(platform: &Platform, values: &[String]) {
    let producer = Producer::new(&platform.client(), ProducerConfig::default());
    for value in values {
        drop(producer.send(ProducerRecord::new("t", value.clone())).await.unwrap());
    }
    producer.close().await.unwrap();
}

fn numbered(name: &str, count: usize) -> Vec<String> {
    (0..count).map(|n| format!("{name} {n}")).collect()
}

async fn start_sink(platform: &Platform) {
    let sink = json!({ "connector.class": "FileStreamSink", "file": "out.txt", "topics": "t" });
    assert_eq!(platform.put("/connectors/sink/config", Some(sink)).await.0, 201);
}

async fn until_written(platform: &Platform, values: &[&[String]]) {
    let values = values.concat();
    let lines: Vec<&str> = values.iter().map(String::as_str).collect();
    platform.until_lines("out.txt", &lines).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn sink_stopped_after_topic_deletion_misses_nothing_of_recreated_topic() {
    let mut platform = Platform::without_worker().await;
    platform.flush_interval_ms = NEVER_MS;
    platform.start_worker().await;
    create(&platform).await;
    start_sink(&platform).await;
    let (old, new) = (numbered("old", 10), numbered("new", 20));
    write(&platform, &old).await;
    until_written(&platform, &[&old]).await;
    create_again(&platform).await;
    platform.stop_worker().await;
    write(&platform, &new).await;
    platform.start_worker().await;
    until_written(&platform, &[&old, &new]).await;
    platform.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_running_sink_follows_a_topic_that_is_created_again() {
    let mut platform = Platform::without_worker().await;
    platform.flush_interval_ms = NEVER_MS;
    platform.start_worker().await;
    create(&platform).await;
    start_sink(&platform).await;
    // The same number of records: the offsets of the two topics are the same.
    let (old, new) = (numbered("old", 10), numbered("new", 10));
    write(&platform, &old).await;
    until_written(&platform, &[&old]).await;
    create_again(&platform).await;
    write(&platform, &new).await;
    until_written(&platform, &[&old, &new]).await;
    platform.stop_worker().await;
    let (_, offsets) = {
        platform.start_worker().await;
        platform.get("/connectors/sink/offsets").await
    };
    let partition = json!({ "kafka_topic": "t", "kafka_partition": 0 });
    let committed = json!({ "partition": partition, "offset": { "kafka_offset": 10 } });
    assert_eq!(offsets, json!({ "offsets": [committed] }));
    let last = numbered("last", 1);
    write(&platform, &last).await;
    until_written(&platform, &[&old, &new, &last]).await;
    platform.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_source_waits_for_brokers_to_create_its_topic() {
    let mut platform = Platform::without_worker().await;
    platform.stop_broker().await;
    let impatient =
        ClientConfig { retry_timeout_ms: 500, ..ClientConfig::new(&platform.bootstrap()) };
    let client = Client::new(impatient);
    let config = Config::from([("topic.creation.default.partitions".to_owned(), "3".to_owned())]);
    let creation = TopicCreation::new(&client, true, &source_def().parse(&config).0, &config);
    let creating = tokio::spawn(async move { creation.ensure("t").await });
    // All other requests time out meanwhile.
    for _ in 0..2 {
        assert!(client.admin().describe_cluster().await.is_err());
    }
    platform.start_broker().await;
    creating.await.unwrap().unwrap();
    let described = platform.client().admin().describe_topics(&["t".to_owned()]).await.unwrap();
    assert_eq!(described[0].partitions.len(), 3);
}
