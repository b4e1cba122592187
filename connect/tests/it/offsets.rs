//! Reading and altering source and sink offsets.

use reqwest::Method;
use serde_json::json;

use crate::support::{TestEnv, append};

#[tokio::test(flavor = "multi_thread")]
async fn source_offsets_match_kafka_and_are_editable_when_stopped() {
    let mut env = TestEnv::start().await;
    append(&env.file("in.txt"), "one\ntwo\n");
    let config = json!({ "connector.class": "FileStreamSource", "file": "in.txt", "topic": "t" });
    env.put("/connectors/source/config", Some(config)).await;
    env.wait_until_idle("source").await;
    let path = "/connectors/source/offsets";
    let offset = |position: i64| {
        let partition = json!({ "filename": "in.txt" });
        json!({ "offsets": [{ "partition": partition, "offset": { "position": position } }] })
    };
    let (_, mut read) = env.get(path).await;
    let read = read["offsets"][0]["offset"].take();
    assert_eq!(read["position"], 8);
    assert!(read["checksum"].as_str().unwrap().starts_with("8:"), "{read}");
    let (status, body) = env.request(Method::PATCH, path, Some(offset(4))).await;
    assert_eq!(status, 400);
    assert!(body["message"].as_str().unwrap().contains("STOPPED"), "{body}");

    assert_eq!(env.put("/connectors/source/stop", None).await.0, 204);
    env.wait_for_state("source", None, "STOPPED").await;
    assert_eq!(env.get("/connectors/source/tasks").await, (200, json!([])));
    let (status, body) = env.request(Method::PATCH, path, Some(offset(4))).await;
    assert_eq!(status, 200, "{body}");
    env.put("/connectors/source/resume", None).await;
    let records = env.records("t", 3).await;
    assert_eq!(records[2].value.as_deref(), Some(&b"two"[..]));

    env.put("/connectors/source/stop", None).await;
    env.wait_for_state("source", None, "STOPPED").await;
    assert_eq!(env.request(Method::DELETE, path, None).await.0, 200);
    assert_eq!(env.get(path).await, (200, json!({ "offsets": [] })));
    env.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn sink_honors_altered_offsets() {
    let mut env = TestEnv::start().await;
    append(&env.file("in.txt"), "one\ntwo\n");
    let source = json!({ "connector.class": "FileStreamSource", "file": "in.txt", "topic": "t" });
    env.put("/connectors/source/config", Some(source)).await;
    let sink = json!({ "connector.class": "FileStreamSink", "file": "out.txt", "topics": "t" });
    env.put("/connectors/sink/config", Some(sink)).await;
    env.wait_for_lines("out.txt", &["one", "two"]).await;
    env.wait_until_idle("sink").await;
    let offset = |offset: i64| {
        let partition = json!({ "kafka_topic": "t", "kafka_partition": 0 });
        json!({ "offsets": [{ "partition": partition, "offset": { "kafka_offset": offset } }] })
    };
    let path = "/connectors/sink/offsets";
    assert_eq!(env.get(path).await, (200, offset(2)));
    env.put("/connectors/sink/stop", None).await;
    env.wait_for_state("sink", None, "STOPPED").await;
    let (status, body) = env.request(Method::PATCH, path, Some(offset(1))).await;
    assert_eq!(status, 200, "{body}");
    env.put("/connectors/sink/resume", None).await;
    env.wait_for_lines("out.txt", &["one", "two", "two"]).await;

    env.put("/connectors/sink/stop", None).await;
    env.wait_for_state("sink", None, "STOPPED").await;
    let mut reset = offset(0);
    reset["offsets"][0]["offset"] = serde_json::Value::Null;
    let (status, body) = env.request(Method::PATCH, path, Some(reset)).await;
    assert_eq!(status, 200, "{body}");
    env.put("/connectors/sink/resume", None).await;
    env.wait_for_lines("out.txt", &["one", "two", "two", "one", "two"]).await;
    env.stop_worker().await;
}
