//! A worker without a group, whose source offsets are in a file.

use reqwest::Method;
use serde_json::{Value, json};

use crate::support::{TestEnv, append, eventually};

fn source() -> Value {
    json!({ "connector.class": "FileStreamSource", "file": "in.txt", "topic": "lines" })
}

async fn wait_for_position(env: &TestEnv, position: u64) {
    eventually("the offset", || async {
        let (_, offsets) = env.get("/connectors/source/offsets").await;
        if offsets["offsets"][0]["offset"]["position"] == position {
            Ok(())
        } else {
            Err(offsets.to_string())
        }
    })
    .await;
}

#[tokio::test]
async fn restart_drops_connectors_and_keeps_file_offsets() {
    let mut env = TestEnv::without_worker().await;
    env.start_standalone_worker().await;
    append(&env.file("in.txt"), "a\n");
    env.create("source", source()).await;
    wait_for_position(&env, 2).await;
    env.stop_worker().await;

    append(&env.file("in.txt"), "b\n");
    env.start_standalone_worker().await;
    assert_eq!(env.get("/connectors").await, (200, json!([])));
    env.create("source", source()).await;
    let sink = json!({ "connector.class": "FileStreamSink", "file": "out.txt", "topics": "lines" });
    env.create("sink", sink).await;
    env.wait_for_lines("out.txt", &["a", "b"]).await;
    env.wait_for_state("source", Some(0), "RUNNING").await;

    let admin = env.client().admin();
    let own = ["connect-configs", "connect-offsets", "connect-status"].map(str::to_owned);
    assert!(admin.describe_topics(&own).await.unwrap().iter().all(|topic| topic.error.is_some()));
    let groups = format!("{:?}", admin.list_groups().await.unwrap());
    assert!(groups.contains("connect-sink") && !groups.contains("connect-cluster"), "{groups}");
}

#[tokio::test]
async fn rest_manages_connectors_and_persists_offset_resets() {
    let mut env = TestEnv::without_worker().await;
    env.start_standalone_worker().await;
    append(&env.file("in.txt"), "a\n");
    env.create("source", source()).await;
    wait_for_position(&env, 2).await;
    env.put("/connectors/source/pause", None).await;
    env.wait_for_state("source", Some(0), "PAUSED").await;
    let restart = env.request(Method::POST, "/connectors/source/tasks/0/restart", None);
    assert_eq!(restart.await.0, 204);
    env.put("/connectors/source/stop", None).await;
    env.wait_for_state("source", None, "STOPPED").await;
    assert_eq!(env.request(Method::DELETE, "/connectors/source/offsets", None).await.0, 200);
    assert_eq!(env.request(Method::DELETE, "/connectors/source", None).await.0, 204);
    env.stop_worker().await;

    env.start_standalone_worker().await;
    env.create("source", source()).await;
    assert_eq!(env.records("lines", 2).await.len(), 2, "the line is sent again");
}
