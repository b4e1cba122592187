//! File → topic → file: following, resuming, pausing, deleting.

use reqwest::Method;
use serde_json::{Value, json};

use crate::support::{TestEnv, append};

fn source() -> Value {
    json!({ "connector.class": "FileStreamSource", "file": "in.txt", "topic": "lines" })
}

fn sink() -> Value {
    json!({
        "connector.class": "org.apache.kafka.connect.file.FileStreamSinkConnector",
        "file": "out.txt",
        "topics": "lines",
        "line.format": "{offset} {value}",
    })
}

async fn start_source_and_sink(env: &TestEnv) {
    for (name, config) in [("source", source()), ("sink", sink())] {
        let body = json!({ "name": name, "config": config });
        let (status, info) = env.request(Method::POST, "/connectors", Some(body)).await;
        assert_eq!(status, 201, "{info}");
        assert_eq!(info["name"], name);
        assert_eq!(info["type"], name);
    }
}

async fn wait_until_both_idle(env: &TestEnv) {
    env.wait_until_idle("source").await;
    env.wait_until_idle("sink").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn copies_existing_and_appended_lines() {
    let mut env = TestEnv::start().await;
    append(&env.file("in.txt"), "one\ntwo\n");
    start_source_and_sink(&env).await;
    env.wait_for_lines("out.txt", &["0 one", "1 two"]).await;
    append(&env.file("in.txt"), "three\nunfin");
    env.wait_for_lines("out.txt", &["0 one", "1 two", "2 three"]).await;
    append(&env.file("in.txt"), "ished\n");
    env.wait_for_lines("out.txt", &["0 one", "1 two", "2 three", "3 unfinished"]).await;
    wait_until_both_idle(&env).await;

    let (_, topics) = env.get("/connectors/source/topics").await;
    assert_eq!(topics, json!({ "source": { "topics": ["lines"] } }));
    let (_, topics) = env.get("/connectors/sink/topics").await;
    assert_eq!(topics, json!({ "sink": { "topics": ["lines"] } }));
    env.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn restarted_worker_resumes() {
    let mut env = TestEnv::start().await;
    append(&env.file("in.txt"), "one\ntwo\n");
    start_source_and_sink(&env).await;
    wait_until_both_idle(&env).await;
    env.stop_worker().await;
    append(&env.file("in.txt"), "three\n");
    env.start_worker().await;
    env.wait_for_lines("out.txt", &["0 one", "1 two", "2 three"]).await;
    wait_until_both_idle(&env).await;
    assert_eq!(env.records("lines", 3).await.len(), 3);
    env.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn copies_large_file_in_order() {
    let mut env = TestEnv::start().await;
    let lines: Vec<String> = (0..20_000).map(|n| format!("{n} line {n}")).collect();
    let text: String = (0..20_000).map(|n| format!("line {n}\n")).collect();
    std::fs::write(env.file("in.txt"), text).unwrap();
    start_source_and_sink(&env).await;
    let lines: Vec<&str> = lines.iter().map(String::as_str).collect();
    env.wait_for_lines("out.txt", &lines).await;
    wait_until_both_idle(&env).await;
    env.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn paused_source_reads_nothing_until_resumed() {
    let mut env = TestEnv::start().await;
    append(&env.file("in.txt"), "one\n");
    start_source_and_sink(&env).await;
    wait_until_both_idle(&env).await;
    let (status, _) = env.put("/connectors/source/pause", None).await;
    assert_eq!(status, 202);
    env.wait_for_state("source", None, "PAUSED").await;
    env.wait_for_state("source", Some(0), "PAUSED").await;
    // Let any poll that started before the pause finish.
    tokio::time::sleep(std::time::Duration::from_millis(500)).await;
    append(&env.file("in.txt"), "two\n");
    tokio::time::sleep(std::time::Duration::from_millis(500)).await;
    env.wait_for_lines("out.txt", &["0 one"]).await;
    let (status, _) = env.put("/connectors/source/resume", None).await;
    assert_eq!(status, 202);
    env.wait_for_lines("out.txt", &["0 one", "1 two"]).await;
    env.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn deleted_connector_stays_deleted() {
    let mut env = TestEnv::start().await;
    append(&env.file("in.txt"), "one\n");
    start_source_and_sink(&env).await;
    wait_until_both_idle(&env).await;
    let (status, body) = env.request(Method::DELETE, "/connectors/source", None).await;
    assert_eq!((status, body), (204, Value::Null));
    assert_eq!(env.get("/connectors").await, (200, json!(["sink"])));
    assert_eq!(env.get("/connectors/source/status").await.0, 404);
    env.stop_worker().await;
    env.start_worker().await;
    assert_eq!(env.get("/connectors").await, (200, json!(["sink"])));
    env.wait_for_state("sink", Some(0), "RUNNING").await;
    env.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn applies_changed_configuration() {
    let mut env = TestEnv::start().await;
    append(&env.file("in.txt"), "one\n");
    append(&env.file("other.txt"), "uno\n");
    start_source_and_sink(&env).await;
    wait_until_both_idle(&env).await;
    let mut changed = source();
    changed["file"] = "other.txt".into();
    let (status, info) = env.put("/connectors/source/config", Some(changed)).await;
    assert_eq!((status, &info["config"]["file"]), (200, &json!("other.txt")));
    env.wait_for_lines("out.txt", &["0 one", "1 uno"]).await;
    let patch = json!({ "file": "in.txt", "batch.size": 7 });
    let (status, info) = env.request(Method::PATCH, "/connectors/source/config", Some(patch)).await;
    assert_eq!((status, &info["config"]["batch.size"]), (200, &json!("7")));
    append(&env.file("in.txt"), "two\n");
    // Lines already read from the first file are not reread.
    env.wait_for_lines("out.txt", &["0 one", "1 uno", "2 two"]).await;
    env.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn survives_broker_outage() {
    let mut env = TestEnv::start().await;
    append(&env.file("in.txt"), "one\n");
    start_source_and_sink(&env).await;
    wait_until_both_idle(&env).await;
    env.stop_broker().await;
    append(&env.file("in.txt"), "two\n");
    tokio::time::sleep(std::time::Duration::from_secs(2)).await;
    env.start_broker().await;
    env.wait_for_lines("out.txt", &["0 one", "1 two"]).await;
    append(&env.file("in.txt"), "three\n");
    env.wait_for_lines("out.txt", &["0 one", "1 two", "2 three"]).await;
    wait_until_both_idle(&env).await;
    env.stop_worker().await;
}
