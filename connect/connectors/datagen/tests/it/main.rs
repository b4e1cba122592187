//! The generator in a real worker and broker.

#[allow(dead_code, reason = "the worker's own tests use the rest")]
#[path = "../../../../tests/it/support.rs"]
mod support;

use client::ConsumerRecord;
use serde_json::{Value, json};
use support::TestEnv;

async fn start_worker(env: &mut TestEnv) {
    let mut config = env.worker_config();
    config.plugins.add(connect_datagen::plugins());
    env.start_worker_with(config).await;
}

/// Returns a code block of the manual.
fn example(language: &str) -> &'static str {
    let page = include_str!("../../../../../docs/connectors/datagen.md");
    page.split("```").find_map(|block| block.strip_prefix(language)).unwrap()
}

fn config(overrides: Value) -> Value {
    let mut config = client::properties::parse(example("properties").into()).unwrap();
    config.remove("name");
    let mut config = json!(config);
    config["max.interval"] = json!(1);
    config.as_object_mut().unwrap().extend(overrides.as_object().unwrap().clone());
    config
}

fn values(records: &[ConsumerRecord]) -> Vec<Value> {
    records.iter().map(|it| serde_json::from_slice(it.value.as_ref().unwrap()).unwrap()).collect()
}

#[tokio::test]
async fn restart_continues_the_seeded_sequence() {
    let mut env = TestEnv::without_worker().await;
    start_worker(&mut env).await;
    let seeded =
        |topic, count| config(json!({"kafka.topic": topic, "iterations": count, "random.seed": 7}));
    env.create("whole", seeded("whole", 20)).await;
    env.create("parts", seeded("parts", 8)).await;
    let whole = env.records("whole", 20).await;
    env.wait_until_idle("parts").await;
    assert_eq!(env.records("parts", 8).await.len(), 8);

    env.stop_worker().await;
    start_worker(&mut env).await;
    assert_eq!(env.put("/connectors/parts/config", Some(seeded("parts", 20))).await.0, 200);
    assert_eq!(values(&env.records("parts", 20).await), values(&whole));
    assert_eq!(whole[1].key.as_ref().unwrap(), "11");
    env.wait_for_state("whole", Some(0), "RUNNING").await;
}

#[tokio::test]
async fn reads_schemas_and_rejects_invalid_configs() {
    let mut env = TestEnv::without_worker().await;
    start_worker(&mut env).await;
    std::fs::write(env.file("reading.avsc"), example("json")).unwrap();
    for (topic, key, schema, field) in [
        ("file", "schema.filename", "reading.avsc", "sensor"),
        ("text", "schema.string", example("json"), "sensor"),
        ("bundled", "schema.filename", "users_schema.avro", "userid"),
    ] {
        let overrides = json!({
            "kafka.topic": topic, "quickstart": "", key: schema, "schema.keyfield": field,
            "iterations": 1,
        });
        env.create(topic, config(overrides)).await;
        let records = env.records(topic, 1).await;
        assert_eq!(records[0].key.as_ref().unwrap(), values(&records)[0][field].as_str().unwrap());
    }
    for (overrides, expected) in [
        (json!({"schema.keyfield": "nobody"}), "no such top-level field"),
        (json!({"quickstart": "LogMessages"}), "is not one of: clickstream"),
        (json!({"schema.string": "{}"}), "exactly one of"),
        (json!({"quickstart": "", "schema.filename": "../a.avsc"}), "files.outside.allowed"),
    ] {
        let (status, body) = env.put("/connectors/bad/config", Some(config(overrides))).await;
        assert!(status == 400 && body.to_string().contains(expected), "{body}");
    }
}
