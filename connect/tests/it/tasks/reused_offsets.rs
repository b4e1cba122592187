//! Sinks whose input has other records at offsets that they have received.

use std::path::PathBuf;

use client::NewTopic;
use connect::api::*;
use connect::config::{Config, ConfigDef};
use futures_util::future::BoxFuture;
use serde_json::json;

use crate::data_problems::{assert_no_problem, wait_for_problem};
use crate::support::{TestEnv, append, eventually};

/// Identifies records by offset, and writes each offset as a line of `out.txt`.
#[derive(Default)]
struct Offsets {
    out: PathBuf,
    table: String,
}

impl Connector for Offsets {
    fn config_def(&self) -> ConfigDef {
        ConfigDef::new()
    }

    fn task_configs(&self, config: &Config, _: u32) -> Result<Vec<Config>, ConnectError> {
        Ok(vec![config.clone()])
    }

    fn task_class(&self) -> &'static str {
        "Offsets"
    }
}

impl SinkConnector for Offsets {
    fn task(&self) -> Box<dyn SinkTask> {
        Box::new(Offsets::default())
    }
}

impl SinkTask for Offsets {
    fn start<'a>(
        &'a mut self,
        context: SinkTaskContext,
        config: &'a Config,
    ) -> BoxFuture<'a, Result<(), ConnectError>> {
        self.table = config.get("table").map_or("first", String::as_str).to_owned();
        self.out = context.connector.file("out.txt");
        Box::pin(async { Ok(()) })
    }

    fn identifies_records_by_offset(&self) -> bool {
        true
    }

    fn destination(&self) -> Option<&str> {
        Some(&self.table)
    }

    fn shares_destination(&self) -> bool {
        true
    }

    fn put<'a>(&'a mut self, records: &'a [SinkRecord]) -> BoxFuture<'a, Result<(), ConnectError>> {
        records.iter().for_each(|record| append(&self.out, &format!("{}\n", record.offset)));
        Box::pin(async { Ok(()) })
    }

    fn pre_commit<'a>(
        &'a mut self,
        offsets: &'a SinkOffsets,
    ) -> BoxFuture<'a, Result<SinkOffsets, ConnectError>> {
        Box::pin(async { Ok(offsets.clone()) })
    }
}

async fn start_worker(env: &mut TestEnv, recovery_id: &str) {
    let mut config = env.worker_config();
    config.plugins.add([Plugin::Sink("Offsets", || Box::new(Offsets::default()))]);
    config.properties.insert("recovery.id".to_owned(), recovery_id.to_owned());
    env.start_worker_with(config).await;
}

async fn restart_worker(env: &mut TestEnv, recovery_id: &str) {
    env.stop_worker().await;
    start_worker(env, recovery_id).await;
    assert_eq!(env.put("/connectors/a/resume", None).await.0, 202);
}

/// Returns a sink that has committed two records.
async fn start() -> TestEnv {
    let mut env = TestEnv::without_worker().await;
    start_worker(&mut env, "").await;
    env.produce("t", &[Some("a"), Some("b")]).await;
    env.create("a", json!({ "connector.class": "Offsets", "topics": "t" })).await;
    env.wait_until_idle("a").await;
    env
}

async fn assert_fails(env: &TestEnv, cause: &str) {
    let status = env.wait_for_state("a", Some(0), "FAILED").await.to_string();
    assert!(status.contains(cause), "{status}");
    assert_eq!(std::fs::read_to_string(env.file("out.txt")).unwrap(), "0\n1\n");
}

async fn resume_at(env: &TestEnv, offset: i64) {
    assert_eq!(env.put("/connectors/a/stop", None).await.0, 204);
    env.wait_for_state("a", None, "STOPPED").await;
    let partition = json!({"kafka_topic": "t", "kafka_partition": 0});
    let body = json!({"offsets": [{"partition": partition, "offset": {"kafka_offset": offset}}]});
    let response = env.request(reqwest::Method::PATCH, "/connectors/a/offsets", Some(body)).await;
    assert_eq!(response.0, 200, "{response:?}");
    assert_eq!(env.put("/connectors/a/resume", None).await.0, 202);
}

#[tokio::test(flavor = "multi_thread")]
async fn sink_fails_after_a_recovery_until_its_offsets_are_altered() {
    let mut env = start().await;
    restart_worker(&mut env, "first").await;
    env.produce("t", &[Some("c")]).await;
    assert_fails(&env, "t-0 was recovered from a backup").await;

    resume_at(&env, 2).await;
    env.wait_for_lines("out.txt", &["0", "1", "2"]).await;
    restart_worker(&mut env, "first").await;
    env.produce("t", &[Some("d")]).await;
    env.wait_for_lines("out.txt", &["0", "1", "2", "3"]).await;
    env.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn sink_fails_when_its_input_returns_to_an_earlier_offset() {
    let mut env = start().await;
    let admin = env.client().admin();
    admin.delete_topics(&["t".to_owned()]).await.unwrap();
    admin.create_topics(vec![NewTopic::new("t")]).await.unwrap();
    env.produce("t", &[Some("c")]).await;
    assert_fails(&env, "has returned to offset 0").await;
    let (_, offsets) = env.get("/connectors/a/offsets").await;
    assert_eq!(offsets["offsets"][0]["offset"]["kafka_offset"], 0, "the failure is stored");
    restart_worker(&mut env, "").await;
    assert_fails(&env, "has returned to offset 0").await;

    resume_at(&env, 0).await;
    env.wait_for_lines("out.txt", &["0", "1", "0"]).await;
    env.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn reports_each_edit_of_the_destination_once() {
    let mut env = start().await;
    let mut lines = vec!["0", "1"];
    for (table, previous, offset) in [("second", "`first`", "2"), ("first", "`second`", "3")] {
        let config = json!({ "connector.class": "Offsets", "topics": "t", "table": table });
        assert_eq!(env.put("/connectors/a/config", Some(config)).await.0, 200);
        let problem = wait_for_problem(&env).await;
        assert_eq!(problem["reason"], "TargetChanged");
        assert_eq!(problem["count"], 1);
        assert!(problem["message"].as_str().unwrap().contains(previous), "{problem}");

        // The partition stays idle until after the restart.
        let admin = env.client().admin();
        eventually("the new destination", || async {
            let offsets = admin.committed_offsets_with_metadata("connect-a", false).await.unwrap();
            let is_recorded = offsets.values().all(|it| it.metadata.ends_with(table));
            is_recorded.then_some(()).ok_or_else(|| format!("{offsets:?}"))
        })
        .await;
        let dismiss = env.request(reqwest::Method::DELETE, "/connectors/a/data-problems", None);
        assert_eq!(dismiss.await.0, 204);
        restart_worker(&mut env, "").await;
        env.produce("t", &[Some("c")]).await;
        lines.push(offset);
        env.wait_for_lines("out.txt", &lines).await;
        env.wait_until_idle("a").await;
        assert_no_problem(&env).await;
    }
    env.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn reports_a_return_to_a_topic_after_another_wrote_the_same_destination() {
    let mut env = start().await;
    env.produce("other", &[Some("c")]).await;
    let config = |topic: &str| Some(json!({ "connector.class": "Offsets", "topics": topic }));
    assert_eq!(env.put("/connectors/a/config", config("other")).await.0, 200);
    env.wait_for_lines("out.txt", &["0", "1", "0"]).await;
    assert_no_problem(&env).await;

    assert_eq!(env.put("/connectors/a/config", config("t")).await.0, 200);
    let problem = wait_for_problem(&env).await;
    assert_eq!(problem["reason"], "TargetChanged");
    assert_eq!(problem["subject"], "t");
    env.produce("t", &[Some("d")]).await;
    env.wait_for_lines("out.txt", &["0", "1", "0", "2"]).await;
    env.stop_worker().await;
}
