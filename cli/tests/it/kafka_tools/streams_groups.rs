//! `kafka-streams-groups`.

use std::time::Duration;

use client::{
    AutoOffsetReset, Client, ClientConfig, Consumer, ConsumerConfig, StreamsMember, TopicPartition,
};
use protocol::messages::streams_group_heartbeat_request::{Subtopology, TopicInfo, Topology};

use super::support::{rows, run, run_err, start_broker};
use crate::process::{TIMEOUT, run_ok};

/// Joins the group `app`, and commits the first record of the topic `in`.
async fn join(broker: &str) -> Consumer {
    let config = ConsumerConfig {
        group_id: Some("app".to_owned()),
        auto_offset_reset: AutoOffsetReset::Earliest,
        ..Default::default()
    };
    let consumer = Consumer::new(&Client::new(ClientConfig::new(broker)), config);
    let changelog = TopicInfo { name: "app-store-changelog".into(), ..Default::default() };
    let subtopology = Subtopology {
        subtopology_id: "0".into(),
        source_topics: vec!["in".into()],
        state_changelog_topics: vec![changelog],
        ..Default::default()
    };
    let topology = Topology { epoch: 0, subtopologies: vec![subtopology] };
    let member = StreamsMember::new("member".into(), "process".into(), topology);
    consumer.join_streams_group(member).unwrap();
    let assigned =
        async { while consumer.poll(Duration::from_millis(100)).await.unwrap().is_empty() {} };
    tokio::time::timeout(TIMEOUT, assigned).await.unwrap();
    consumer.commit(&[(TopicPartition::new("in", 0), 1)]).await.unwrap();
    consumer
}

#[tokio::test(flavor = "multi_thread")]
async fn describes_a_group_and_changes_it_only_when_it_is_empty() {
    let dir = tempfile::tempdir().unwrap();
    let (_server, broker) =
        start_broker(dir.path(), &["group.streams.initial.rebalance.delay.ms=0"]);
    run_ok(&["produce", "in", "-b", &broker], "a\nb\nc\n");
    run(&broker, "kafka-topics --create --topic app-store-changelog");
    let consumer = join(&broker).await;
    let tool = |options: &str| run(&broker, &format!("kafka-streams-groups {options}"));
    let reset = "--reset-offsets --group app --all-input-topics --to-offset 2 --execute";

    assert_eq!(tool("--list"), "app\n");
    assert_eq!(rows(&tool("--describe --group app")), [["app", "in", "0", "2"]]);
    assert!(tool("--describe --all-groups --members").ends_with("ACTIVE: 0:[0]; \n"));
    assert!(tool(&format!("{reset} --delete-all-internal-topics")).contains("is inactive"));
    assert!(tool("--delete --group app --delete-all-internal-topics").contains("not EMPTY"));
    assert!(run(&broker, "kafka-topics --list").contains("app-store-changelog"));

    consumer.close().await;
    assert_eq!(rows(&tool("--list --state empty")), [["app", "Empty"]]);
    let error =
        run_err(&broker, &format!("kafka-streams-groups {reset} --delete-internal-topic in"));
    assert!(error.contains("not an internal topic"), "{error}");
    tool(reset);
    let export = "--reset-offsets --group app --input-topic in --to-current --dry-run --export";
    assert_eq!(tool(export), "in,0,2\n\n");
    assert!(tool("--delete-offsets --group app --all-input-topics").contains("Successful"));
    assert!(tool("--delete --group app --delete-all-internal-topics").contains("internal topics"));
    assert_eq!(tool("--list"), "");
    assert_eq!(run(&broker, "kafka-topics --list --exclude-internal"), "in\n");
}
