//! Connectors cannot use the worker's topics, group or transactional ID.

use serde_json::{Value, json};

use crate::support::{TestEnv, append};

fn source() -> Value {
    json!({ "connector.class": "FileStreamSource", "file": "in.txt", "topic": "t" })
}

#[tokio::test(flavor = "multi_thread")]
async fn rejects_configurations_with_reserved_names() {
    let mut env = TestEnv::start().await;
    let worker = env.worker_config();
    let sink = json!({ "connector.class": "FileStreamSink", "file": "out.txt", "topics": "t" });
    let letters = "errors.deadletterqueue.topic.name";
    for (mut config, key, value) in [
        (source(), "topic", worker.config_topic.as_str()),
        (source(), "topic", "_schemas"),
        (source(), letters, &worker.offset_topic),
        (source(), "offsets.storage.topic", &worker.status_topic),
        (source(), "producer.override.transactional.id", "connect-cluster-connect-cluster"),
        (sink.clone(), "topics", &format!("t, {}", worker.config_topic)),
        (sink.clone(), letters, &worker.config_topic),
        (sink.clone(), "name", "cluster"),
        (sink.clone(), "name", &format!("cluster-{}", worker.config_topic)),
        (sink, "consumer.override.group.id", &worker.group_id),
    ] {
        config[key] = value.into();
        let path = format!("/connectors/{}/config", config["name"].as_str().unwrap_or("a"));
        let (status, body) = env.put(&path, Some(config)).await;
        assert_eq!(status, 400, "{key}={value}: {body}");
    }
    env.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn routers_and_patterns_do_not_reach_internal_topics() {
    let mut env = TestEnv::start().await;
    append(&env.file("in.txt"), "line\n");
    let mut routed = source();
    routed["transforms"] = "r".into();
    routed["transforms.r.type"] = "org.apache.kafka.connect.transforms.RegexRouter".into();
    routed["transforms.r.regex"] = "t".into();
    routed["transforms.r.replacement"] = env.worker_config().config_topic.into();
    env.create("routed", routed).await;
    let status = env.wait_for_state("routed", Some(0), "FAILED").await;
    assert!(status.to_string().contains("is reserved"), "{status}");

    env.produce("t", &[Some("only")]).await;
    let all = json!({ "connector.class": "FileStreamSink", "file": "out", "topics.regex": ".*" });
    env.create("all", all).await;
    env.wait_until_idle("all").await;
    env.wait_for_lines("out", &["only"]).await;
    env.stop_worker().await;
}
