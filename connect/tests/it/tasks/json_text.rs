//! Delivery of schemaless JSON as text.

use serde_json::json;

#[tokio::test(flavor = "multi_thread")]
async fn sink_receives_validated_text_unless_records_are_transformed() {
    let mut env = super::start(&[]).await;
    env.produce("t", &[Some("[1, 2.50]"), Some("[1,]"), Some("null"), Some("{}")]).await;
    let mut config = json!({
        "connector.class": "Gate", "topics": "t", "texts": "plain", "errors.tolerance": "all",
        "value.converter": "JsonConverter", "value.converter.schemas.enable": "false",
    });
    env.create("plain", config.clone()).await;
    config["texts"] = "routed".into();
    config["transforms"] = "route".into();
    config["transforms.route.type"] = "org.apache.kafka.connect.transforms.TimestampRouter".into();
    env.create("routed", config).await;
    env.wait_for_lines("plain", &["[1,2.5]", "decoded", "{}"]).await;
    env.wait_for_lines("routed", &["decoded"; 3]).await;
    env.stop_worker().await;
}
