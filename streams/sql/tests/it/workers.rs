//! Workers against a broker in this process.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use broker_testing::TestBroker;
use client::{
    AutoOffsetReset, Client, ClientConfig, Consumer, ConsumerConfig, Isolation, NewTopic, Producer,
    ProducerConfig, ProducerRecord, TopicPartition,
};
use serde_json::{Value, json};
use streams::{Reset, Worker, WorkerConfig, WorkerHandle, WorkerState};
use tempfile::TempDir;

use crate::{ORDERS, TOTALS, compile, spec};

const PARTITIONS: i32 = 3;
const TIMEOUT: Duration = Duration::from_secs(90);
const POLL: Duration = Duration::from_millis(50);

const CLICKS: &str = "
    CREATE SOURCE clicks (page text, ts timestamptz, WATERMARK FOR ts AS ts - INTERVAL '1 second');
    CREATE MATERIALIZED VIEW visits AS
    SELECT page, window_start, count(*) AS n FROM TUMBLE(clicks, ts, INTERVAL '1 minute')
    GROUP BY page, window_start EMIT ON WINDOW CLOSE;";

struct Cluster {
    client: Client,
    broker: TestBroker,
}

/// A worker with an empty state directory.
struct Running {
    worker: WorkerHandle,
    _state: TempDir,
}

impl Cluster {
    async fn start(topics: &[&str]) -> Self {
        let broker = TestBroker::start(&[]).await;
        let client = Client::new(ClientConfig::new(&broker.bootstrap()));
        let topics = topics.iter().map(|name| NewTopic::new(*name).with_partitions(PARTITIONS));
        for (_, created) in client.admin().create_topics(topics.collect()).await.unwrap() {
            created.unwrap();
        }
        Self { client, broker }
    }

    /// Replaces a topic with an empty one, which has another id.
    async fn recreate(&self, topic: &str) {
        let admin = self.client.admin();
        admin.delete_topics(&[topic.to_owned()]).await.unwrap().remove(0).1.unwrap();
        let new = NewTopic::new(topic).with_partitions(PARTITIONS);
        admin.create_topics(vec![new]).await.unwrap().remove(0).1.unwrap();
        self.client.refresh_topics(&[topic.to_owned().into()]).await;
    }

    async fn run(&self, statements: &[&str]) -> Running {
        self.run_with(statements, json!({})).await
    }

    /// Starts a worker whose spec also has `fields`.
    async fn run_with(&self, statements: &[&str], fields: Value) -> Running {
        self.run_as("app", statements, fields).await
    }

    async fn run_as(&self, application_id: &str, statements: &[&str], fields: Value) -> Running {
        let state = TempDir::new().unwrap();
        let config = WorkerConfig {
            bootstrap: self.broker.bootstrap(),
            application_id: application_id.to_owned(),
            state_dir: state.path().to_owned(),
            topology: Arc::new(compile(&spec(statements, fields))),
            commit_interval_ms: 50,
            admin_listen: None,
        };
        Running { worker: Worker::start(config).await.unwrap(), _state: state }
    }

    /// Returns the error with which a worker stops.
    async fn error(&self, statements: &[&str]) -> String {
        let running = self.run(statements).await;
        running.wait_for(|worker| worker.status().state == WorkerState::Error).await;
        running.worker.status().message.unwrap()
    }

    async fn produce(&self, topic: &str, records: impl IntoIterator<Item = (i32, Value)>) {
        let producer = Producer::new(&self.client, ProducerConfig::default());
        for (partition, value) in records {
            let mut record = ProducerRecord::new(topic.to_owned(), value.to_string());
            record.partition = Some(partition);
            drop(producer.send(record).await.unwrap());
        }
        producer.close().await.unwrap();
    }

    /// Waits until the latest committed `field` of each `key` is as expected.
    async fn expect(&self, topic: &str, (key, field): (&str, &str), expected: Value) {
        let config = ConsumerConfig {
            auto_offset_reset: AutoOffsetReset::Earliest,
            isolation: Isolation::ReadCommitted,
            ..ConsumerConfig::default()
        };
        let consumer = Consumer::new(&self.client, config);
        let partitions =
            (0..PARTITIONS).map(|number| TopicPartition::new(topic.to_owned(), number));
        consumer.assign(partitions.collect());
        let mut rows = BTreeMap::new();
        let read = async {
            while json!(rows) != expected {
                for record in consumer.poll(POLL).await.unwrap() {
                    let Some(value) = record.value else { continue };
                    let row: Value = serde_json::from_slice(&value).unwrap();
                    rows.insert(row[key].as_str().unwrap().to_owned(), row[field].clone());
                }
            }
        };
        let outcome = tokio::time::timeout(TIMEOUT, read).await;
        assert!(outcome.is_ok(), "expected {expected}, found {rows:?}");
    }
}

impl Running {
    async fn wait_for(&self, condition: impl Fn(&WorkerHandle) -> bool) {
        let wait = async {
            while !condition(&self.worker) {
                tokio::time::sleep(POLL).await;
            }
        };
        let outcome = tokio::time::timeout(TIMEOUT, wait).await;
        assert!(outcome.is_ok(), "{:?}", self.worker.status());
    }

    async fn catch_up(&self) {
        tokio::time::timeout(TIMEOUT, self.worker.caught_up()).await.unwrap().unwrap();
    }

    /// Waits until the worker has stopped because `topic` was recreated, and shuts it down.
    async fn expect_recreated(self, topic: &str) {
        let stopped = async {
            while self.worker.status().state != WorkerState::Error {
                tokio::time::sleep(POLL).await;
            }
        };
        let outcome = tokio::time::timeout(TIMEOUT, stopped).await;
        assert!(outcome.is_ok(), "{:?}", self.worker.status());
        let error = self.worker.status().message.unwrap();
        assert!(error.contains(&format!("`{topic}` was recreated")), "{error}");
        assert!(error.contains("`processing.stateVersion`"), "{error}");
        self.worker.shutdown().await;
    }
}

/// Returns an append-only view of the orders above an amount.
fn filter(name: &str, amount: i32) -> String {
    format!("CREATE MATERIALIZED VIEW {name} AS SELECT * FROM orders WHERE amount > {amount};")
}

fn orders(count: i32) -> impl Iterator<Item = (i32, Value)> {
    let customer = |number| if number % 2 == 0 { "a" } else { "b" };
    (0..count).map(move |n| (n % PARTITIONS, json!({"customer": customer(n), "amount": 2})))
}

fn click(partition: i32, page: &str, time: &str) -> (i32, Value) {
    (partition, json!({"page": page, "ts": format!("2020-01-01T{time}Z")}))
}

#[tokio::test(flavor = "multi_thread")]
async fn restores_state_from_changelogs_and_rebuilds_it_after_an_edit() {
    let cluster = Cluster::start(&["orders", "totals"]).await;
    for total in [3_000, 6_000] {
        cluster.produce("orders", orders(3_000)).await;
        cluster.produce("orders", [(0, json!({"amount": "x"}))]).await;
        let running = cluster.run(&[ORDERS, TOTALS]).await;
        running.catch_up().await;
        cluster.expect("totals", ("customer", "total"), json!({"a": total, "b": total})).await;
        assert!(running.worker.first_dead_letter().is_some());
        running.worker.shutdown().await;
    }
    let running = cluster.run(&[ORDERS, &TOTALS.replace("sum(amount)", "max(amount)")]).await;
    cluster.expect("totals", ("customer", "total"), json!({"a": 2, "b": 2})).await;
    running.worker.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn edit_of_a_views_key_is_rejected_until_its_state_version_is_raised() {
    let cluster = Cluster::start(&["orders", "totals", "others"]).await;
    cluster.produce("orders", orders(4)).await;
    let running = cluster.run(&[ORDERS, TOTALS]).await;
    cluster.expect("totals", ("customer", "total"), json!({"a": 4, "b": 4})).await;
    running.worker.shutdown().await;

    let renamed = TOTALS.replace("SELECT customer,", "SELECT customer AS buyer,");
    let error = cluster.error(&[ORDERS, &renamed]).await;
    assert!(error.contains("changes the key of the view in `totals`"), "{error}");

    // Removing the view first leaves the same records in its topic.
    let running = cluster.run(&[ORDERS, &TOTALS.replace("totals", "others")]).await;
    running.catch_up().await;
    running.worker.shutdown().await;
    let error = cluster.error(&[ORDERS, &renamed]).await;
    assert!(error.contains("changes the key of the view in `totals`"), "{error}");

    let fields = json!({"processing": {"stateVersion": 2}});
    let running = cluster.run_with(&[ORDERS, &renamed], fields).await;
    running.catch_up().await;
    running.worker.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn recreated_topic_stops_the_app_until_its_state_version_is_raised() {
    let cluster = Cluster::start(&["orders", "totals"]).await;
    let run = async |version: i32| {
        let fields = json!({"processing": {"stateVersion": version}});
        cluster.run_with(&[ORDERS, TOTALS], fields).await
    };
    let run_until = async |version: i32, total: i32| {
        let running = run(version).await;
        running.catch_up().await;
        cluster.expect("totals", ("customer", "total"), json!({"a": total, "b": total})).await;
        running
    };
    cluster.produce("orders", orders(12)).await;
    run_until(1, 12).await.worker.shutdown().await;

    cluster.recreate("orders").await;
    cluster.produce("orders", orders(6)).await;
    run(1).await.expect_recreated("orders").await;
    let running = run_until(2, 6).await;

    cluster.recreate("orders").await;
    cluster.produce("orders", orders(8)).await;
    running.expect_recreated("orders").await;
    run_until(3, 8).await.worker.shutdown().await;

    cluster.recreate("totals").await;
    run(3).await.expect_recreated("totals").await;
    let running = run_until(4, 8).await;

    cluster.recreate("totals").await;
    cluster.produce("orders", orders(2)).await;
    running.expect_recreated("totals").await;
    run_until(5, 10).await.worker.shutdown().await;
    let idle = run_until(5, 10).await;

    cluster.recreate("totals").await;
    idle.expect_recreated("totals").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn view_without_state_continues_after_its_input_is_recreated() {
    let cluster = Cluster::start(&["orders", "large"]).await;
    for customer in ["a", "b"] {
        cluster.recreate("orders").await;
        cluster.produce("orders", [(0, json!({"customer": customer, "amount": 2}))]).await;
        let running = cluster.run(&[ORDERS, &filter("large", 1)]).await;
        running.catch_up().await;
        running.worker.shutdown().await;
    }
    cluster.expect("large", ("customer", "amount"), json!({"a": 2, "b": 2})).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn reports_the_recreated_topic_of_an_append_only_view() {
    let cluster = Cluster::start(&["orders", "large"]).await;
    cluster.produce("orders", orders(6)).await;
    let running = cluster.run(&[ORDERS, &filter("large", 1)]).await;
    running.catch_up().await;
    assert!(running.worker.data_problems().is_empty());
    running.worker.shutdown().await;

    cluster.recreate("large").await;
    let running = cluster.run(&[ORDERS, &filter("large", 1)]).await;
    running.catch_up().await;
    assert_eq!(running.worker.data_problems().problems()[0].reason, "IncompleteEdit");
    running.worker.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn reports_a_view_that_another_app_has_written_since_the_last_run() {
    let cluster = Cluster::start(&["orders", "totals"]).await;
    cluster.produce("orders", orders(6)).await;
    let problems = async |application_id| {
        let running = cluster.run_as(application_id, &[ORDERS, TOTALS], json!({})).await;
        running.catch_up().await;
        let problems = running.worker.data_problems().problems().to_vec();
        running.worker.shutdown().await;
        problems
    };
    assert!(problems("app").await.is_empty());
    assert!(problems("app").await.is_empty());
    problems("renamed").await;
    let [problem] = &problems("app").await[..] else { panic!("expected one problem") };
    assert_eq!(problem.reason, "IncompleteEdit");
    assert!(problem.message.contains("the app `renamed`"), "{problem:?}");

    cluster.recreate("totals").await;
    for _ in 0..2 {
        assert!(problems("successor").await.is_empty());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn failed_change_of_a_table_is_reported_also_after_a_restart() {
    const SQL: &str = "
        CREATE TABLE notes (id text PRIMARY KEY, note text);
        CREATE MATERIALIZED VIEW copy AS SELECT * FROM notes;";
    let cluster = Cluster::start(&["notes", "copy"]).await;
    let notes = ["long", "__debezium_unavailable_value"];
    cluster.produce("notes", notes.map(|note| (0, json!({"id": "a", "note": note})))).await;
    for _ in 0..2 {
        let running = cluster.run(&[SQL]).await;
        running.catch_up().await;
        running.wait_for(|worker| !worker.data_problems().is_empty()).await;
        assert_eq!(running.worker.data_problems().problems()[0].reason, "OutdatedRows");
        running.worker.shutdown().await;
    }
    cluster.expect("copy", ("id", "note"), json!({"a": "long"})).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn reset_from_the_manifest_lets_the_app_read_a_recreated_input() {
    let cluster = Cluster::start(&["orders", "totals"]).await;
    let admin = cluster.client.admin();
    assert!(Reset::plan_from_manifest(&admin, "app").await.unwrap().is_none());
    cluster.produce("orders", orders(12)).await;
    let running = cluster.run(&[ORDERS, TOTALS]).await;
    running.catch_up().await;
    running.worker.shutdown().await;

    // A stopped worker can be a member until its session times out.
    let left = async {
        while !admin.describe_group("app").await.unwrap().members.is_empty() {
            tokio::time::sleep(POLL).await;
        }
    };
    tokio::time::timeout(TIMEOUT, left).await.unwrap();
    let topology = compile(&spec(&[ORDERS, TOTALS], json!({})));
    let expected = Reset::plan(&admin, "app", &[&topology]).await.unwrap();
    let reset = Reset::plan_from_manifest(&admin, "app").await.unwrap().unwrap();
    assert_eq!(reset.to_string(), expected.to_string());
    reset.carry_out(&admin).await.unwrap();

    cluster.recreate("orders").await;
    cluster.produce("orders", orders(6)).await;
    for _ in 0..2 {
        let running = cluster.run(&[ORDERS, TOTALS]).await;
        running.catch_up().await;
        cluster.expect("totals", ("customer", "total"), json!({"a": 6, "b": 6})).await;
        running.worker.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn windows_close_despite_an_empty_partition_and_at_the_end_of_input() {
    let cluster = Cluster::start(&["clicks", "visits"]).await;
    let clicks = [click(0, "a", "00:00:01"), click(1, "a", "00:00:02"), click(0, "b", "00:01:30")];
    cluster.produce("clicks", clicks).await;
    let running = cluster.run(&[CLICKS]).await;
    cluster.expect("visits", ("page", "n"), json!({"a": 2})).await;
    running.worker.end_input();
    running.catch_up().await;
    cluster.expect("visits", ("page", "n"), json!({"a": 2, "b": 1})).await;
    running.worker.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rejected_row_of_an_updating_view_stops_the_app() {
    let cluster = Cluster::start(&["orders"]).await;
    let totals = NewTopic::new("totals").with_config("max.message.bytes", "1024");
    cluster.client.admin().create_topics(vec![totals]).await.unwrap().remove(0).1.unwrap();
    // The name must stay too large after compression.
    let mut random = fastrand::Rng::with_seed(1);
    let customer: String = (0..4_000).map(|_| random.alphanumeric()).collect();
    cluster.produce("orders", [(0, json!({"customer": customer, "amount": 1}))]).await;
    let error = cluster.error(&[ORDERS, TOTALS]).await;
    assert!(error.contains("the topic `totals` rejected"), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn end_of_an_empty_input_closes_no_windows() {
    let cluster = Cluster::start(&["clicks", "visits"]).await;
    for clicks in [Vec::new(), vec![click(0, "a", "00:00:01")]] {
        cluster.produce("clicks", clicks).await;
        let running = cluster.run(&[CLICKS]).await;
        running.worker.end_input();
        running.catch_up().await;
        running.worker.shutdown().await;
    }
    cluster.expect("visits", ("page", "n"), json!({"a": 1})).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn reports_exchange_records_that_were_deleted_unread() {
    let cluster = Cluster::start(&["orders", "totals"]).await;
    cluster.produce("orders", orders(6)).await;
    let running = cluster.run(&[ORDERS, TOTALS]).await;
    running.catch_up().await;
    assert!(running.worker.data_problems().is_empty());
    running.worker.shutdown().await;

    let topics = compile(&spec(&[ORDERS, TOTALS], json!({}))).internal_topics("app");
    let exchange = topics.iter().find(|topic| topic.name.ends_with("-repartition")).unwrap();
    let admin = cluster.client.admin();
    let committed = admin.committed_offsets("app").await.unwrap();
    let id = committed.into_keys().find(|id| id.topic == exchange.name).unwrap();
    cluster.produce(&id.topic, [1, 2].map(|value| (id.partition, json!(value)))).await;
    admin.delete_records(&[(id, -1)]).await.unwrap().remove(0).1.unwrap();

    let running = cluster.run(&[ORDERS, TOTALS]).await;
    running.catch_up().await;
    assert_eq!(running.worker.data_problems().problems()[0].reason, "MissedInput");
    running.worker.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn fills_a_new_append_only_view_and_rejects_a_changed_one() {
    let cluster = Cluster::start(&["orders", "early", "later"]).await;
    cluster.produce("orders", orders(2)).await;
    let early = filter("early", 1);
    let running = cluster.run(&[ORDERS, &early]).await;
    running.catch_up().await;
    running.worker.shutdown().await;

    let later = filter("later", 1);
    let running = cluster.run(&[ORDERS, &early, &later]).await;
    cluster.expect("later", ("customer", "amount"), json!({"a": 2, "b": 2})).await;
    // A rebuild that repeats the rows of `early` would report that.
    assert!(running.worker.data_problems().is_empty());
    running.worker.shutdown().await;

    let error = cluster.error(&[ORDERS, &filter("early", 0), &later]).await;
    assert!(error.contains("the append-only view in `early`"), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn view_without_a_key_on_a_compacted_topic_stops_the_app() {
    let cluster = Cluster::start(&["orders"]).await;
    let latest = NewTopic::new("latest").with_config("cleanup.policy", "compact");
    cluster.client.admin().create_topics(vec![latest]).await.unwrap().remove(0).1.unwrap();
    cluster.produce("orders", orders(1)).await;
    let error = cluster.error(&[ORDERS, &filter("latest", 1)]).await;
    assert!(error.contains("`primary_key`"), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn idle_timeout_releases_the_rows_that_wait_for_an_idle_input() {
    let statements = "
        CREATE SOURCE clicks (page text, ts timestamptz, WATERMARK FOR ts AS ts);
        CREATE SOURCE taps (page text, ts timestamptz, WATERMARK FOR ts AS ts)
        WITH ('idle.timeout' = '1 second');
        CREATE TABLE pages (page text PRIMARY KEY, ts timestamptz, WATERMARK FOR ts AS ts)
        WITH ('idle.timeout' = '1 second');
        CREATE VIEW events AS SELECT * FROM clicks UNION ALL SELECT * FROM taps;
        CREATE MATERIALIZED VIEW visits AS
        SELECT page, count(*) AS n FROM TUMBLE(events, ts, INTERVAL '1 minute')
        GROUP BY page, window_start EMIT ON WINDOW CLOSE;
        CREATE MATERIALIZED VIEW known AS SELECT c.page, 1 AS n
        FROM clicks c JOIN pages FOR SYSTEM_TIME AS OF c.ts ON c.page = pages.page;";
    let cluster = Cluster::start(&["clicks", "taps", "pages", "visits", "known"]).await;
    cluster.produce("pages", [click(0, "b", "00:00:00")]).await;
    cluster.produce("clicks", [click(0, "a", "00:00:01"), click(0, "b", "00:01:30")]).await;
    let running = cluster.run(&[statements]).await;
    cluster.expect("visits", ("page", "n"), json!({"a": 1})).await;
    cluster.expect("known", ("page", "n"), json!({"b": 1})).await;

    cluster.produce("taps", [click(0, "a", "00:00:02")]).await;
    running.wait_for(|worker| worker.record_counts().late == 1).await;
    assert_eq!(running.worker.data_problems().problems()[0].reason, "LateRecords");
    running.worker.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn added_partition_of_an_input_with_a_watermark_is_an_error() {
    let cluster = Cluster::start(&["clicks", "visits"]).await;
    let running = cluster.run(&[CLICKS]).await;
    running.catch_up().await;
    let counts = [("clicks".to_owned(), PARTITIONS + 1)];
    cluster.client.admin().create_partitions(&counts).await.unwrap().remove(0).1.unwrap();
    let has_remedy = |message: String| message.contains("raise `processing.stateVersion`");
    running.wait_for(|worker| worker.status().message.is_some_and(has_remedy)).await;
    running.worker.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn reads_added_input_partitions_and_reports_added_output_partitions() {
    let cluster = Cluster::start(&[]).await;
    let admin = cluster.client.admin();
    let topics = ["orders", "totals"].map(|name| NewTopic::new(name).with_partitions(1));
    for (_, created) in admin.create_topics(topics.into()).await.unwrap() {
        created.unwrap();
    }
    let grow = async |topic: &str| {
        let mut grown = admin.create_partitions(&[(topic.to_owned(), PARTITIONS)]).await.unwrap();
        grown.remove(0).1.unwrap();
    };
    cluster.produce("orders", orders(1)).await;
    let running = cluster.run(&[ORDERS, TOTALS]).await;
    running.catch_up().await;
    let tasks = running.worker.status().tasks.len();

    grow("orders").await;
    running.wait_for(|worker| worker.status().tasks.len() == tasks + 2).await;
    assert!(running.worker.data_problems().is_empty());
    grow("totals").await;
    running.wait_for(|worker| !worker.data_problems().is_empty()).await;
    assert_eq!(running.worker.data_problems().problems()[0].reason, "IncompleteEdit");

    cluster.client.refresh_topics(&["orders".into(), "totals".into()]).await;
    cluster.produce("orders", orders(6).filter(|(_, order)| order["customer"] == "b")).await;
    cluster.expect("totals", ("customer", "total"), json!({"a": 2, "b": 6})).await;
    assert_eq!(running.worker.status().restarts, 0);
    running.worker.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn creates_the_topics_of_views_and_compacts_the_updating_ones() {
    let cluster = Cluster::start(&["orders"]).await;
    cluster.produce("orders", orders(2)).await;
    let running = cluster.run(&[ORDERS, TOTALS, &filter("large", 1)]).await;
    running.catch_up().await;
    assert_eq!(running.worker.record_counts().written, 4);
    for (topic, expected) in [("totals", "compact"), ("large", "delete")] {
        let described = cluster.client.admin().describe_topic_configs(&[topic.to_owned()]).await;
        let configs = described.unwrap().remove(0).1.unwrap();
        let policy = configs.iter().find(|config| config.name == "cleanup.policy").unwrap();
        assert_eq!(policy.value.as_deref(), Some(expected), "{topic}");
    }
    running.worker.shutdown().await;
}
