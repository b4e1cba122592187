//! Broker authentication with worker and per-connector credentials.

use broker_testing::protected::ProtectedBroker;
use connect::WorkerConfig;
use serde_json::json;

use crate::support::{TIMEOUT, TestEnv, append};

#[tokio::test(flavor = "multi_thread")]
async fn tasks_use_worker_or_connector_credentials() {
    tokio::time::timeout(2 * TIMEOUT, Box::pin(run_connectors())).await.unwrap();
}

async fn run_connectors() {
    let cluster = ProtectedBroker::start(&[("super.users", "User:broker;User:pat")]).await;
    let mut env = TestEnv::without_worker().await;
    let mut config = WorkerConfig { bootstrap: cluster.sasl_address(), ..env.worker_config() };
    config.properties.extend(cluster.sasl_configs("PLAIN", "pat", r#"p\"a:t"#));
    config
        .properties
        .insert("connector.client.config.override.policy".to_owned(), "Principal".to_owned());
    env.start_worker_with(config).await;
    append(&env.file("in.txt"), "one\n");
    let source =
        json!({ "connector.class": "FileStreamSource", "file": "in.txt", "topic": "lines" });
    let mut sink =
        json!({ "connector.class": "FileStreamSink", "file": "out.txt", "topics": "lines" });
    env.create("source", source).await;
    env.create("sink", sink.clone()).await;
    env.wait_for_lines("out.txt", &["one"]).await;

    sink["file"] = json!("other.txt");
    sink["consumer.override.sasl.jaas.config"] = json!("M required username=pat password=s3cret;");
    env.create("stranger", sink.clone()).await;
    let failed = env.wait_for_state("stranger", Some(0), "FAILED").await.to_string();
    assert!(
        failed.contains("SASL_AUTHENTICATION_FAILED") && !failed.contains("s3cret"),
        "{failed}"
    );

    sink["consumer.override.max.poll.records"] = json!("1");
    let (status, response) = env.put("/connectors/greedy/config", Some(sink)).await;
    assert!(status == 400 && response.to_string().contains("does not allow it"), "{response}");
    env.stop_worker().await;
}
