//! Error handling.

use std::time::Duration;

use bytes::Bytes;
use client::{Producer, ProducerConfig, ProducerRecord};
use reqwest::Method;
use serde_json::json;

use crate::support::{TestEnv, append};

async fn produce(env: &TestEnv, topic: &'static str, values: &[&'static str]) {
    let producer = Producer::new(&env.client(), ProducerConfig::default());
    for value in values {
        let record = ProducerRecord::new(topic, Bytes::from_static(value.as_bytes()));
        producer.send(record).await.unwrap().await.unwrap();
    }
    producer.close().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn dead_letters_invalid_records_and_delivers_the_rest() {
    let mut env = TestEnv::start().await;
    let config = json!({
        "connector.class": "FileStreamSink",
        "file": "out.txt",
        "topics": "events",
        "value.converter": "Json",
        "value.converter.schemas.enable": "false",
        "errors.tolerance": "all",
        "errors.deadletterqueue.topic.name": "broken",
        "errors.deadletterqueue.context.headers.enable": "true",
    });
    assert_eq!(env.put("/connectors/sink/config", Some(config)).await.0, 201);
    produce(&env, "events", &["1", "no json", "\"two\"", "{"]).await;
    env.wait_for_lines("out.txt", &["1", "two"]).await;
    env.wait_until_idle("sink").await;
    let letters = env.records("broken", 2).await;
    assert_eq!(letters[0].value.as_deref(), Some(&b"no json"[..]));
    assert_eq!(letters[1].value.as_deref(), Some(&b"{"[..]));
    let events = env.records("events", 4).await;
    assert_eq!(letters[0].timestamp_ms, events[1].timestamp_ms);
    let header = |name: &str| {
        let found = letters[0].headers.iter().find(|(header, _)| *header == name);
        found.and_then(|(_, value)| value.clone())
    };
    assert_eq!(header("__connect.errors.topic").as_deref(), Some(&b"events"[..]));
    assert_eq!(header("__connect.errors.offset").as_deref(), Some(&b"1"[..]));
    assert_eq!(header("__connect.errors.stage").as_deref(), Some(&b"VALUE_CONVERTER"[..]));
    env.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_record_fails_only_its_task_and_restart_resumes() {
    let mut env = TestEnv::start().await;
    let config = json!({
        "connector.class": "FileStreamSink",
        "file": "out.txt",
        "topics": "numbers",
        "value.converter": "org.apache.kafka.connect.converters.LongConverter",
    });
    assert_eq!(env.put("/connectors/sink/config", Some(config.clone())).await.0, 201);
    produce(&env, "numbers", &["\0\0\0\0\0\0\0\x07", "seven"]).await;
    let task = env.wait_for_state("sink", Some(0), "FAILED").await;
    let trace = task["trace"].as_str().unwrap();
    assert!(trace.contains("numbers-0 at offset 1"), "{trace}");
    assert_eq!(env.get("/connectors/sink/tasks/0/status").await.1["state"], "FAILED");
    assert_eq!(env.get("/health").await.0, 200);

    let mut repaired = config;
    repaired["value.converter"] = json!("String");
    repaired["line.format"] = json!("{offset}");
    assert_eq!(env.put("/connectors/sink/config", Some(repaired)).await.0, 200);
    env.wait_until_idle("sink").await;
    let text = std::fs::read_to_string(env.file("out.txt")).unwrap();
    assert!(text.ends_with("1\n"), "{text}");
    env.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn missing_file_is_reported_and_unreadable_file_fails_task() {
    let mut env = TestEnv::start().await;
    let config = json!({ "connector.class": "FileStreamSource", "file": "in.txt", "topic": "t" });
    assert_eq!(env.put("/connectors/source/config", Some(config)).await.0, 201);
    let note = crate::support::eventually("note", || async {
        let (_, status) = env.get("/connectors/source/status").await;
        let message = status["tasks"][0]["message"].as_str().map(str::to_owned);
        message.ok_or_else(|| status.to_string())
    })
    .await;
    assert!(note.contains("in.txt, which does not exist"), "{note}");
    let idle = env.herder().idle("source").await.unwrap();
    assert_eq!(idle, connect::Idle::Busy(note));

    std::fs::create_dir(env.file("in.txt")).unwrap();
    let task = env.wait_for_state("source", Some(0), "FAILED").await;
    assert!(task["trace"].as_str().unwrap().contains("in.txt"), "{task}");
    let failed = env.herder().idle("source").await.unwrap();
    assert!(matches!(failed, connect::Idle::Failed(_)), "{failed:?}");

    std::fs::remove_dir(env.file("in.txt")).unwrap();
    append(&env.file("in.txt"), "here\n");
    let restart = "/connectors/source/restart?includeTasks=true&onlyFailed=true";
    let (status, body) = env.request(Method::POST, restart, None).await;
    assert_eq!((status, &body["name"]), (202, &json!("source")));
    env.wait_until_idle("source").await;
    assert_eq!(env.records("t", 1).await[0].value.as_deref(), Some(&b"here"[..]));
    env.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rereads_undelivered_records_after_stop() {
    let mut env = TestEnv::start().await;
    let admin = env.client().admin();
    admin.create_topics(vec![client::NewTopic::new("t").with_partitions(1)]).await.unwrap();
    append(&env.file("in.txt"), "1\n2\n3\n");
    let config = json!({
        "connector.class": "FileStreamSource", "file": "in.txt", "topic": "t", "errors.tolerance": "all",
    });
    env.put("/connectors/source/config", Some(config)).await;
    env.wait_until_idle("source").await;
    // The topic now rejects writes, since it has only one replica.
    let minimum = |op| vec![("min.insync.replicas".to_owned(), op)];
    admin.alter_topic_configs("t", minimum(client::ConfigOp::Set("2".to_owned()))).await.unwrap();
    // The broker applies metadata in order, so a later topic shows that the change is in effect.
    env.produce("later", &[Some("x")]).await;
    append(&env.file("in.txt"), "4\n5\n6\n");
    crate::support::eventually("the lines are read", || async {
        match env.herder().idle("source").await.unwrap() {
            connect::Idle::Busy(reason) if reason.contains("3 of 6") => Ok(()),
            other => Err(format!("{other:?}")),
        }
    })
    .await;
    env.put("/connectors/source/stop", None).await;
    env.wait_for_state("source", None, "STOPPED").await;
    admin.alter_topic_configs("t", minimum(client::ConfigOp::Delete)).await.unwrap();
    env.put("/connectors/source/resume", None).await;
    let records = env.records("t", 6).await;
    let values: std::collections::BTreeSet<_> =
        records.iter().map(|r| r.value.as_deref().unwrap().to_vec()).collect();
    assert_eq!(values.len(), 6, "{values:?}");
    env.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn delivers_lines_around_oversized_line() {
    let mut env = TestEnv::start().await;
    let admin = env.client().admin();
    admin.create_topics(vec![client::NewTopic::new("t").with_partitions(1)]).await.unwrap();
    let limit = vec![("max.message.bytes".to_owned(), client::ConfigOp::Set("2000".to_owned()))];
    admin.alter_topic_configs("t", limit).await.unwrap();
    let mut lines: Vec<String> = (0..500).map(|i| format!("line {i}")).collect();
    let text = |lines: &[String]| lines.iter().map(|line| format!("{line}\n")).collect::<String>();
    let before = text(&lines[..250]);
    let behind = text(&lines[250..]);
    append(&env.file("in.txt"), &format!("{before}{}\n{behind}", "long".repeat(1000)));
    let config = json!({
        "connector.class": "FileStreamSource", "file": "in.txt", "topic": "t", "errors.tolerance": "all",
    });
    env.put("/connectors/source/config", Some(config)).await;
    env.wait_until_idle("source").await;
    lines.reverse();
    for record in env.records("t", 500).await {
        assert_eq!(record.value.as_deref(), lines.pop().as_deref().map(str::as_bytes));
    }
    env.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn worker_stops_while_broker_is_down() {
    let mut env = TestEnv::start().await;
    append(&env.file("in.txt"), "1\n");
    let config = json!({ "connector.class": "FileStreamSource", "file": "in.txt", "topic": "t" });
    env.put("/connectors/source/config", Some(config)).await;
    env.wait_until_idle("source").await;
    env.stop_broker().await;
    append(&env.file("in.txt"), "2\n");
    let grace_period = Duration::from_secs(30);
    let stopped = tokio::time::timeout(grace_period, env.stop_worker()).await;
    assert!(stopped.is_ok(), "the worker has not stopped");
}
