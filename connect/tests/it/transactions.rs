//! Records that are written in transactions.

use client::{ProducerConfig, ProducerRecord, TransactionConfig, TransactionalProducer};
use reqwest::Method;
use serde_json::json;

use crate::support::Platform;

#[tokio::test(flavor = "multi_thread")]
async fn sink_is_idle_when_only_a_marker_remains() {
    let mut platform = Platform::start().await;
    let transaction = TransactionConfig::new("writer");
    let producer =
        TransactionalProducer::new(&platform.client(), ProducerConfig::default(), transaction);
    producer.init_transactions().await.unwrap();
    producer.begin_transaction().await.unwrap();
    producer.send(ProducerRecord::new("t", "one")).await.unwrap();
    producer.commit_transaction().await.unwrap();
    let sink = json!({ "connector.class": "FileStreamSink", "file": "out.txt", "topics": "t" });
    platform.request(Method::PUT, "/connectors/sink/config", Some(sink)).await;
    platform.until_lines("out.txt", &["one"]).await;
    platform.until_idle("sink").await;
    platform.stop_worker().await;
}
