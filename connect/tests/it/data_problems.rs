//! Data problems in a connector's status.

use reqwest::Method;
use serde_json::{Value, json};

use crate::support::{TestEnv, append, eventually};

fn source() -> Value {
    json!({ "connector.class": "FileStreamSource", "file": "in.txt", "topic": "lines" })
}

async fn start_with_invalid_text(env: &TestEnv) {
    std::fs::write(env.file("in.txt"), b"caf\xe9\n").unwrap();
    env.create("a", source()).await;
    assert_eq!(wait_for_problem(env).await["reason"], "InvalidText");
    env.wait_until_idle("a").await;
}

pub(crate) async fn wait_for_problem(env: &TestEnv) -> Value {
    eventually("a data problem", || async {
        let (_, status) = env.get("/connectors/a/status").await;
        let problem = status["data_problems"]["problems"].get(0).cloned();
        problem.ok_or_else(|| status.to_string())
    })
    .await
}

pub(crate) async fn assert_no_problem(env: &TestEnv) {
    let (code, status) = env.get("/connectors/a/status").await;
    assert_eq!((code, status.get("data_problems")), (200, None));
}

#[tokio::test]
async fn problem_survives_restart_until_dismissed() {
    let mut env = TestEnv::start().await;
    start_with_invalid_text(&env).await;
    env.stop_worker().await;

    env.start_worker().await;
    append(&env.file("in.txt"), "tea\n");
    env.records("lines", 2).await;
    assert_eq!(wait_for_problem(&env).await["count"], 1);
    assert_eq!(env.request(Method::DELETE, "/connectors/a/data-problems", None).await.0, 204);
    assert_no_problem(&env).await;
    assert_eq!(env.request(Method::DELETE, "/connectors/b/data-problems", None).await.0, 404);
    env.stop_worker().await;
}

#[tokio::test]
async fn standalone_problem_survives_restart_until_offsets_are_reset() {
    let mut env = TestEnv::without_worker().await;
    env.start_standalone_worker().await;
    start_with_invalid_text(&env).await;
    env.stop_worker().await;

    env.start_standalone_worker().await;
    env.create("a", source()).await;
    assert_eq!(wait_for_problem(&env).await["subject"], "in.txt");
    env.put("/connectors/a/stop", None).await;
    env.wait_for_state("a", None, "STOPPED").await;
    assert_eq!(env.request(Method::DELETE, "/connectors/a/offsets", None).await.0, 200);
    assert_no_problem(&env).await;
    env.stop_worker().await;
}
