//! Records that are written in transactions.

use client::{ProducerConfig, ProducerRecord, TransactionConfig, TransactionalProducer};
use reqwest::Method;
use serde_json::json;

use crate::support::TestEnv;

#[tokio::test(flavor = "multi_thread")]
async fn sink_is_idle_when_only_a_marker_remains() {
    let mut env = TestEnv::start().await;
    let transaction = TransactionConfig::new("writer");
    let producer =
        TransactionalProducer::new(&env.client(), ProducerConfig::default(), transaction);
    producer.init_transactions().await.unwrap();
    producer.begin_transaction().await.unwrap();
    producer.send(ProducerRecord::new("t", "one")).await.unwrap();
    producer.commit_transaction().await.unwrap();
    let sink = json!({ "connector.class": "FileStreamSink", "file": "out.txt", "topics": "t" });
    env.request(Method::PUT, "/connectors/sink/config", Some(sink)).await;
    env.wait_for_lines("out.txt", &["one"]).await;
    env.wait_until_idle("sink").await;
    env.stop_worker().await;
}
