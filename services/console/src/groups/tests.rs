//! Groups against a broker.

use std::time::{Duration, Instant};

use broker_testing::TestBroker;
use client::{
    Client, ClientConfig, NewTopic, Producer, ProducerConfig, ProducerRecord, ShareConsumer,
    TopicPartition,
};

use super::batch::{self, Query as _};
use super::committed::Committed;
use super::lag::{self, Lag};
use super::members::Members;
use super::probe::{Prober, Unread};
use crate::topics::metadata;
use crate::{Console, ConsoleConfig};

/// Starts a broker whose topic `t` has a record per partition. Later partitions have older records.
async fn cluster(partitions: i32, value_bytes: usize) -> (TestBroker, Client) {
    let broker = TestBroker::start(&[]).await;
    let client = Client::new(ClientConfig::new(&broker.bootstrap()));
    let topic = NewTopic::new("t").with_partitions(partitions).with_config("retention.ms", "-1");
    client.admin().create_topics(vec![topic]).await.unwrap();
    let producer = Producer::new(&client, ProducerConfig::default());
    for partition in 0..partitions {
        let record = ProducerRecord {
            partition: Some(partition),
            timestamp_ms: Some((1000 - partition).into()),
            ..ProducerRecord::new("t", Vec::from_iter((0..value_bytes).map(|_| fastrand::u8(..))))
        };
        drop(producer.send(record).await.unwrap());
    }
    producer.close().await.unwrap();
    (broker, client)
}

fn id(partition: i32) -> TopicPartition {
    TopicPartition::new("t", partition)
}

#[tokio::test]
async fn batched_and_single_queries_agree() {
    let (_broker, client) = cluster(2, 1).await;
    client.admin().alter_offsets("a", &[(id(0), 0), (id(1), 1)]).await.unwrap();
    client.admin().alter_offsets("b", &[(id(1), 0)]).await.unwrap();
    let (mut groups, _) = super::all(&client).await.unwrap();
    let listed = [&groups[0], &groups[1]];
    let offsets = Committed::batch(&client, &listed).await.unwrap();
    let members = Members::batch(&client, &listed).await.unwrap();
    for name in ["a", "b"] {
        let expected = Committed::single(&client, name).await.unwrap();
        assert_eq!(offsets[name].as_ref().unwrap(), &expected);
        assert_eq!(members[name].as_ref().unwrap(), &Members::single(&client, name).await.unwrap());
    }

    groups[1].protocol = "without a batched request".to_owned();
    let members = batch::fetch::<Members>(&client, &Vec::from_iter(&groups)).await;
    assert_eq!(members.values().flatten().count(), 2);
}

#[tokio::test]
async fn finds_the_oldest_record_among_many_large_batches() {
    let (_broker, client) = cluster(70, 20_000).await;
    let committed = (0..70).map(|partition| (id(partition), Some(0))).collect();
    let lags = lag::measure(&client, &Prober::default(), &[&committed]).await.unwrap().concat();
    assert!(!Lag::total(&lags).is_partial);
    assert_eq!(lag::oldest(&lags), Some((id(69), 0)));
}

#[tokio::test]
async fn reuses_a_probe_until_it_expires() {
    let (_broker, client) = cluster(1, 1).await;
    let mut log = metadata::topic(&client, "t").await.unwrap().logs().remove(0);
    let (prober, start) = (Prober::default(), Instant::now());
    for (seconds, expected) in [(0, Some(1000)), (59, Some(1000)), (60, None)] {
        let mut unread = Unread { offsets: 0..1, timestamp_ms: None };
        prober.run(&client, vec![(&log, &mut unread)], start + Duration::from_secs(seconds)).await;
        assert_eq!(unread.timestamp_ms, expected);
        // Makes further fetches fail.
        log.leader = -1;
    }
}

#[tokio::test]
async fn reset_preview_counts_the_retained_records_that_it_skips() {
    let (broker, client) = cluster(3, 1).await;
    client.admin().alter_offsets("g", &[(id(0), 0)]).await.unwrap();
    client.admin().delete_records(&[(id(0), 1)]).await.unwrap();
    let mut config = ConsoleConfig::new(&broker.bootstrap());
    config.listen.set_port(0);
    let console = Console::start(config).await.unwrap();
    let http = transport::http::plain().build().unwrap();
    for (target, effect) in [("latest", "and skip 2,"), ("earliest", "and skip 0,")] {
        let url = format!("{}/groups/g/reset?to={target}", console.url());
        let page = http.get(url).send().await.unwrap().text().await.unwrap();
        assert!(page.contains(effect), "{page}");
    }
}

#[tokio::test]
async fn partition_without_a_commit_makes_the_lag_a_lower_bound() {
    let (_broker, client) = cluster(2, 1).await;
    let offsets = [(id(0), Some(0)), (id(1), None)].into();
    let lags = lag::measure(&client, &Prober::default(), &[&offsets]).await.unwrap().concat();
    let lag = Lag::total(&lags);
    assert_eq!((lag.records, lag.omits_records, lag.uncommitted), (Some(1), true, 1));
}

#[tokio::test]
async fn sorts_by_lag_across_pages() {
    let (broker, client) = cluster(1, 1).await;
    for number in 0..52 {
        let offsets = [(id(0), i64::from(number != 51))];
        client.admin().alter_offsets(&format!("group-{number:02}"), &offsets).await.unwrap();
    }
    let mut config = ConsoleConfig::new(&broker.bootstrap());
    config.listen.set_port(0);
    let console = Console::start(config).await.unwrap();
    let http = transport::http::plain().build().unwrap();
    for (sort, is_listed) in [("name", false), ("lag", false), ("-lag", true), ("-lag_time", true)]
    {
        let url = format!("{}/groups?sort={sort}", console.url());
        let page = http.get(url).send().await.unwrap().text().await.unwrap();
        assert_eq!(page.contains("group-51"), is_listed, "{sort}");
    }
}

#[tokio::test]
async fn shows_the_lag_and_the_consumers_of_a_share_group() {
    let (broker, client) = cluster(1, 1).await;
    client.admin().alter_share_group_offsets("workers", &[(id(0), 0)]).await.unwrap();
    let mut consumers = [(); 2].map(|()| ShareConsumer::new(&client, "workers", &["t"]));
    for consumer in &mut consumers {
        let jobs = consumer.poll(1, Duration::MAX).await.unwrap();
        consumer.acknowledge(&jobs, client::AcknowledgeType::Release).await.unwrap();
    }
    let (groups, _) = super::all(&client).await.unwrap();
    let lags = lag::measure_groups(&client, &Prober::default(), &[&groups[0]], &[].into()).await;
    assert_eq!(Lag::total(lags["workers"].as_ref().unwrap()).records, Some(1));

    let mut config = ConsoleConfig::new(&broker.bootstrap());
    config.listen.set_port(0);
    let console = Console::start(config).await.unwrap();
    let http = transport::http::plain().build().unwrap();
    for (path, expected) in [
        ("/", "workers"),
        ("/groups", "Share"),
        ("/groups/workers", "2 consumers"),
        ("/groups/workers/reset?to=latest", "and skip 1,"),
        ("/topics/t/consumers", "workers"),
    ] {
        let response = http.get(format!("{}{path}", console.url())).send().await.unwrap();
        let page = response.text().await.unwrap();
        assert!(page.contains(expected), "{path}: {page}");
    }
}
