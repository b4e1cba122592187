//! Offsets in transactions, and in a connector's own topic.

use client::Isolation::ReadCommitted;
use client::{ProducerConfig, ProducerRecord, TransactionConfig, TransactionalProducer};
use connect::config::Config;
use connect::kafka::TopicSpec;
use connect::runtime::source_offsets;
use reqwest::Method;
use serde_json::json;

use super::host::{Host, NAME};
use super::{numbers, values};
use crate::support::TestEnv;

#[tokio::test(flavor = "multi_thread")]
async fn reads_offsets_past_open_transaction_and_ignores_aborted() {
    let host = Host::start().await;
    let offset = |task: u32, next: u32| {
        ProducerRecord::new("offsets", json!({ "next": next }).to_string())
            .with_key(json!([NAME, { "task": task }]).to_string())
    };
    let other = TransactionalProducer::new(
        &host.shared.client,
        ProducerConfig::default(),
        TransactionConfig::new("other"),
    );
    other.init_transactions().await.unwrap();
    other.begin_transaction().await.unwrap();
    other.send(offset(1, 99)).await.unwrap().await.unwrap();
    // `read_committed` consumers cannot see this record until the transaction ends.
    host.shared.producer.send(offset(0, 5)).await.unwrap().await.unwrap();
    let abort = async {
        // Long enough for a reader that does not wait to finish.
        tokio::time::sleep(std::time::Duration::from_millis(200)).await;
        other.abort_transaction().await.unwrap();
    };
    assert_eq!(tokio::join!(host.offset(), abort).0, json!({ "next": 5 }));
}

#[tokio::test(flavor = "multi_thread")]
async fn declares_an_offset_topic_that_its_name_does_not_identify() {
    let host = Host::start().await;
    let config = Config::from([("offsets.storage.topic".to_owned(), "own".to_owned())]);
    source_offsets::store(&host.shared, NAME, &config).await.unwrap();
    let described = host.shared.client.admin().describe_topic_configs(&["own".to_owned()]).await;
    let configs = described.unwrap().remove(0).1.unwrap();
    let contents = configs.iter().find(|config| config.name == "archive.contents").unwrap();
    assert_eq!(contents.value.as_deref(), Some("positions"));
}

#[tokio::test(flavor = "multi_thread")]
async fn exactly_once_source_switches_offset_topics_and_resets() {
    let host = Host::start().await;
    for (count, topic) in [(15, "offsets"), (30, "own"), (45, "offsets")] {
        let task = host.run(&json!({
            "connector.class": "Numbers", "topic": "t", "count": count.to_string(), "offsets.storage.topic": topic,
        }));
        task.wait_until_committed().await;
        task.stop().await;
    }
    assert_eq!(values(&host.env, "t", ReadCommitted).await, numbers(0..45));

    let config = Config::from([("offsets.storage.topic".to_owned(), "own".to_owned())]);
    let store = source_offsets::store(&host.shared, NAME, &config).await.unwrap();
    store.refresh().await.unwrap();
    let (partition, offset) = store.all(NAME).remove(0);
    assert_eq!(offset["next"], 30, "its own topic counts first");
    source_offsets::alter(&host.shared, &store, NAME, vec![(partition, None)]).await.unwrap();
    store.refresh().await.unwrap();
    assert_eq!(store.all(NAME), []);
}

#[tokio::test(flavor = "multi_thread")]
async fn lists_alters_and_resets_offsets_in_connector_topic() {
    let mut env = super::start(&[]).await;
    let config = json!({ "connector.class": "Numbers", "topic": "t", "count": "10", "offsets.storage.topic": "own" });
    env.create("a", config).await;
    env.wait_until_idle("a").await;
    let at = |next: u32| json!({ "offsets": [{ "partition": { "task": 0 }, "offset": { "next": next } }] });
    let path = "/connectors/a/offsets";
    assert_eq!(env.get(path).await.1, at(10));
    for (method, body, displayed) in
        [(Method::PATCH, Some(at(7)), at(7)), (Method::DELETE, None, json!({ "offsets": [] }))]
    {
        env.put("/connectors/a/stop", None).await;
        env.wait_for_state("a", None, "STOPPED").await;
        assert_eq!(env.request(method, path, body).await.0, 200);
        assert_eq!(env.get(path).await.1, displayed);
        env.put("/connectors/a/resume", None).await;
        env.wait_until_idle("a").await;
    }
    let written = [numbers(0..10), numbers(7..10), numbers(0..10)].concat();
    assert_eq!(values(&env, "t", ReadCommitted).await, written);
    env.stop_worker().await;
}

/// Leaves an open transaction in an offset topic, like a task killed mid-commit.
async fn open_transaction(client: &client::Client, id: &str, topic: &str) -> TransactionalProducer {
    TopicSpec::internal(topic, 1, -1).create(&client.admin()).await.unwrap();
    let mut config = TransactionConfig::new(id);
    config.transaction_timeout_ms = 600_000;
    let killed = TransactionalProducer::new(client, ProducerConfig::default(), config);
    killed.init_transactions().await.unwrap();
    killed.begin_transaction().await.unwrap();
    let offset = ProducerRecord::new(topic.to_owned(), json!({ "next": 5 }).to_string())
        .with_key(json!([NAME, { "task": 0 }]).to_string());
    killed.send(offset).await.unwrap().await.unwrap();
    killed
}

#[tokio::test(flavor = "multi_thread")]
async fn aborts_predecessor_transaction_before_reading_offsets() {
    let host = Host::start().await;
    let _killed = open_transaction(&host.shared.client, "connect-cluster-a-0", "own").await;
    let task = host.run(&json!({ "connector.class": "Numbers", "topic": "t", "count": "10", "offsets.storage.topic": "own" }));
    task.wait_until_committed().await;
    task.stop().await;
    assert_eq!(values(&host.env, "t", ReadCommitted).await, numbers(0..10));
}

#[tokio::test(flavor = "multi_thread")]
async fn starts_with_open_transaction_in_offset_topic() {
    let mut env = TestEnv::without_worker().await;
    let config = env.worker_config();
    let _killed = open_transaction(&env.client(), "killed", &config.offset_topic).await;
    env.start_worker_with(config).await;
    assert_eq!(env.get("/connectors").await.1, json!([]));
    env.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn offset_topic_cannot_be_reserved_topic_or_provider_value() {
    let mut env = super::start(&[]).await;
    let worker = env.worker_config();
    for topic in [&worker.config_topic, &worker.status_topic, "${env:PASSWORD}"] {
        let config =
            json!({ "connector.class": "Numbers", "topic": "t", "offsets.storage.topic": topic });
        let (status, response) = env.put("/connectors/a/config", Some(config)).await;
        assert_eq!(status, 400, "{topic}");
        assert!(response.to_string().contains("offsets.storage.topic"), "{response}");
    }
    env.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn non_compacted_offset_topic_falls_back_only_without_offsets() {
    let mut env = super::start(&[]).await;
    let client = env.client();
    client.admin().create_topics(vec![client::NewTopic::new("own")]).await.unwrap();
    let offset = ProducerRecord::new("own", json!({ "next": 5 }).to_string())
        .with_key(json!(["a", { "task": 0 }]).to_string());
    let producer = client::Producer::new(&client, ProducerConfig::default());
    producer.send(offset).await.unwrap().await.unwrap();
    for (name, state, status) in [("a", "FAILED", 500), ("b", "RUNNING", 200)] {
        let config = json!({ "connector.class": "Numbers", "topic": "t", "count": "10", "offsets.storage.topic": "own" });
        env.create(name, config).await;
        env.wait_for_state(name, Some(0), state).await;
        assert_eq!(env.get(&format!("/connectors/{name}/offsets")).await.0, status);
    }
    env.stop_worker().await;
}
