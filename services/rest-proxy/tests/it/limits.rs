//! Resource limits.

use broker_testing::TestBroker;
use broker_testing::certificates::properties;
use serde_json::{Value, json};

use crate::formats::registry;
use crate::support::{records, start};

#[tokio::test]
async fn instances_and_their_subscriptions_are_limited() {
    let broker = TestBroker::start(&[]).await;
    let (_proxy, api) =
        start(&broker.bootstrap(), properties(&[("consumer.instances.max", "1")])).await;
    api.ok("POST /consumers/g", json!({ "name": "a" })).await;
    api.expect_error("POST /consumers/g", Value::Null, 429).await;
    for long in
        [json!({ "topics": vec!["t"; 10_001] }), json!({ "topic_pattern": "t".repeat(16_385) })]
    {
        api.expect_error("POST /consumers/g/instances/a/subscription", long, 422).await;
    }
}

#[tokio::test]
async fn idle_instance_frees_its_slot() {
    let keys = [("consumer.instances.max", "1"), ("consumer.instance.timeout.ms", "1")];
    let broker = TestBroker::start(&[]).await;
    let (_proxy, api) = start(&broker.bootstrap(), properties(&keys)).await;
    api.ok("POST /consumers/g", json!({ "name": "a" })).await;
    api.retry_until_ok("POST /consumers/g", &json!({ "name": "b" })).await;
    api.expect_error("GET /consumers/g/instances/a/subscription", Value::Null, 40403).await;
}

#[tokio::test]
async fn schema_defaults_count_toward_request_limit() {
    let broker = TestBroker::start(&[]).await;
    let (_registry, url) = registry(&broker).await;
    let keys = [
        ("schema.registry.url", &*url),
        ("request.max.bytes", "10000"),
        ("requests.buffer.bytes", "10000"),
    ];
    let (_proxy, api) = start(&broker.bootstrap(), properties(&keys)).await;
    api.create_topic("t", 1).await;
    let field = json!({ "name": "a", "type": "string", "default": "a".repeat(1000) });
    let schema = json!({ "type": "record", "name": "R", "fields": [field] });
    let body = |count| {
        let mut body = records(vec![json!({}); count]);
        body["value_schema"] = schema.to_string().into();
        body
    };
    api.expect_error("POST /topics/t avro", body(15), 429).await;
    assert_eq!(api.ok("POST /topics/t avro", body(5)).await["offsets"][0]["offset"], 0);
}
