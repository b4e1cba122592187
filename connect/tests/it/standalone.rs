//! A worker without a group, whose source offsets are in a file.

use reqwest::Method;
use serde_json::{Value, json};

use crate::support::{Platform, append, eventually};

fn source() -> Value {
    json!({ "connector.class": "FileStreamSource", "file": "in.txt", "topic": "lines" })
}

async fn until_position(platform: &Platform, position: u64) {
    eventually("the offset", || async {
        let (_, offsets) = platform.get("/connectors/source/offsets").await;
        if offsets["offsets"][0]["offset"]["position"] == position {
            Ok(())
        } else {
            Err(offsets.to_string())
        }
    })
    .await;
}

#[tokio::test]
async fn a_restart_forgets_connectors_and_keeps_offsets_without_a_topic_or_a_group() {
    let mut platform = Platform::without_worker().await;
    platform.start_standalone_worker().await;
    append(&platform.file("in.txt"), "a\n");
    platform.create("source", source()).await;
    until_position(&platform, 2).await;
    platform.stop_worker().await;

    append(&platform.file("in.txt"), "b\n");
    platform.start_standalone_worker().await;
    assert_eq!(platform.get("/connectors").await, (200, json!([])));
    platform.create("source", source()).await;
    let sink = json!({ "connector.class": "FileStreamSink", "file": "out.txt", "topics": "lines" });
    platform.create("sink", sink).await;
    platform.until_lines("out.txt", &["a", "b"]).await;
    platform.until_state("source", Some(0), "RUNNING").await;

    let admin = platform.client().admin();
    let own = ["connect-configs", "connect-offsets", "connect-status"].map(str::to_owned);
    assert!(admin.describe_topics(&own).await.unwrap().iter().all(|topic| topic.error.is_some()));
    let groups = format!("{:?}", admin.list_groups().await.unwrap());
    assert!(groups.contains("connect-sink") && !groups.contains("connect-cluster"), "{groups}");
}

#[tokio::test]
async fn rest_manages_connectors_and_persists_offset_resets() {
    let mut platform = Platform::without_worker().await;
    platform.start_standalone_worker().await;
    append(&platform.file("in.txt"), "a\n");
    platform.create("source", source()).await;
    until_position(&platform, 2).await;
    platform.put("/connectors/source/pause", None).await;
    platform.until_state("source", Some(0), "PAUSED").await;
    let restart = platform.request(Method::POST, "/connectors/source/tasks/0/restart", None);
    assert_eq!(restart.await.0, 204);
    platform.put("/connectors/source/stop", None).await;
    platform.until_state("source", None, "STOPPED").await;
    assert_eq!(platform.request(Method::DELETE, "/connectors/source/offsets", None).await.0, 200);
    assert_eq!(platform.request(Method::DELETE, "/connectors/source", None).await.0, 204);
    platform.stop_worker().await;

    platform.start_standalone_worker().await;
    platform.create("source", source()).await;
    assert_eq!(platform.records("lines", 2).await.len(), 2, "the line is sent again");
}
