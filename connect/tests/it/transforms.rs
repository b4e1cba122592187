//! Transformations, and the offsets of dropped, rerouted and failed records.

use serde_json::{Value, json};

use crate::support::{TestEnv, append};

#[tokio::test(flavor = "multi_thread")]
async fn documented_example_commits_original_topic_offsets() {
    let mut env = TestEnv::start().await;
    let values = [
        Some(r#"{"id":"1","card":"4111"}"#),
        Some(r#"{"id":"x"}"#),
        Some(r#"{"id":"3","card":"5500"}"#),
        None,
    ];
    env.produce("shop.orders", &values).await;
    let (_, example) = include_str!("../../../docs/guides/connect/transformations.md")
        .split_once("```json\n")
        .unwrap();
    env.create("a", serde_json::from_str(example.split("```").next().unwrap()).unwrap()).await;
    env.wait_for_lines("orders.txt", &["orders {id=1, card=****}", "orders {id=3, card=****}"])
        .await;
    env.wait_until_idle("a").await;
    let partition = json!({ "kafka_topic": "shop.orders", "kafka_partition": 0 });
    let committed = json!([{ "partition": partition, "offset": { "kafka_offset": 4 } }]);
    assert_eq!(env.get("/connectors/a/offsets").await.1["offsets"], committed);

    let letter = &env.records("bad-orders", 1).await[0];
    assert_eq!(letter.value.as_deref(), values[1].map(str::as_bytes));
    for (name, value) in [
        ("topic", "shop.orders"),
        ("stage", "TRANSFORMATION"),
        ("class.name", "org.apache.kafka.connect.transforms.Cast$Value"),
    ] {
        let header = (format!("__connect.errors.{name}").into(), Some(value.into()));
        assert!(letter.headers.contains(&header), "{:?}", letter.headers);
    }
    env.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn source_commits_past_dropped_but_not_failed_records() {
    let mut env = TestEnv::start().await;
    append(&env.file("in.txt"), "1\n2\nx\n4\n");
    let mut config = json!({
        "connector.class": "FileStreamSource", "file": "in.txt", "topic": "lines",
        "transforms": "cast, route, drop",
        "transforms.cast.type": "Cast$Value", "transforms.cast.spec": "int8",
        "transforms.route.type": "RegexRouter", "transforms.route.regex": ".*", "transforms.route.replacement": "numbers",
        "transforms.drop.type": "Filter", "transforms.drop.predicate": "wanted", "transforms.drop.negate": "true",
        "predicates": "wanted",
        "predicates.wanted.type": "TopicNameMatches", "predicates.wanted.pattern": "numbers",
    });
    env.create("a", config.clone()).await;
    let trace = env.wait_for_state("a", Some(0), "FAILED").await["trace"].to_string();
    assert!(
        trace.contains("TRANSFORMATION (record for topic lines): transformation cast: cannot cast"),
        "{trace}"
    );
    let position = || async {
        env.get("/connectors/a/offsets").await.1["offsets"][0]["offset"]["position"].clone()
    };
    assert_eq!(position().await, 4);
    assert_eq!(env.records("numbers", 2).await[1].value.as_deref(), Some(&b"2"[..]));
    assert_eq!(env.get("/connectors/a/topics").await.1["a"]["topics"], json!(["numbers"]));

    config["errors.tolerance"] = json!("all");
    config["predicates.wanted.pattern"] = json!("others");
    assert_eq!(env.put("/connectors/a/config", Some(config)).await.0, 200);
    env.wait_until_idle("a").await;
    assert_eq!(position().await, 8);
    env.produce("numbers", &[Some("end")]).await;
    assert_eq!(env.records("numbers", 3).await[2].value.as_deref(), Some(&b"end"[..]));
    env.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn sink_follows_topics_matching_regex() {
    let mut env = TestEnv::start().await;
    env.produce("log-a", &[Some("a")]).await;
    env.produce("backlog-a", &[Some("other")]).await;
    let config =
        json!({ "connector.class": "FileStreamSink", "file": "out.txt", "topics.regex": "log-.*" });
    env.create("a", config).await;
    env.wait_for_lines("out.txt", &["a"]).await;
    env.produce("log-b", &[Some("b")]).await;
    env.wait_until_idle("a").await;
    env.wait_for_lines("out.txt", &["a", "b"]).await;
    env.client().admin().delete_topics(&["log-a".to_owned()]).await.unwrap();
    env.produce("log-c", &[Some("c")]).await;
    env.wait_for_lines("out.txt", &["a", "b", "c"]).await;
    env.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rest_lists_transformations_and_their_keys() {
    let mut env = TestEnv::start().await;
    let count = |all: &Value, key: &str, value: &str| {
        all.as_array().unwrap().iter().filter(|one| one[key] == value).count()
    };
    let (_, all) = env.get("/connector-plugins?connectorsOnly=false").await;
    assert_eq!((count(&all, "type", "transformation"), count(&all, "type", "predicate")), (42, 3));
    let (_, keys) =
        env.get("/connector-plugins/org.apache.kafka.connect.transforms.Cast$Key/config").await;
    assert_eq!(count(&keys, "name", "spec"), 1);

    let config = json!({ "name": "a", "topics": "t", "file": "f", "transforms": "c", "transforms.c.type": "Cast$Key" });
    let (_, response) =
        env.put("/connector-plugins/FileStreamSink/config/validate", Some(config)).await;
    assert_eq!(response["error_count"], 1);
    let mut keys = response["configs"].as_array().unwrap().iter();
    let spec = keys.find(|key| key["definition"]["name"] == "transforms.c.spec").unwrap();
    assert!(spec["value"]["errors"][0].as_str().unwrap().starts_with("Missing required"), "{spec}");
    env.stop_worker().await;
}
