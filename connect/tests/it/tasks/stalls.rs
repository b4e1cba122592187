//! Tasks that have work and make no progress.

use serde_json::json;

use super::wait_until_stalled;
use crate::support::append;

const SHORT_STALL_TIMEOUT: [(&str, &str); 1] = [("task.stall.timeout.ms", "300")];

#[tokio::test(flavor = "multi_thread")]
async fn sink_is_stalled_until_it_accepts_records() {
    let mut env = super::start(&SHORT_STALL_TIMEOUT).await;
    append(&env.file("closed"), "");
    env.produce("t", &[Some("one")]).await;
    env.create("a", json!({ "connector.class": "Gate", "topics": "t" })).await;
    crate::support::eventually("the stall has its cause", || async {
        let status = wait_until_stalled(&env, "a", true).await;
        let has_cause =
            status["message"].as_str().unwrap().contains("to the sink; the gate is closed");
        if has_cause && status["state"] == "RUNNING" { Ok(()) } else { Err(status.to_string()) }
    })
    .await;
    env.put("/connectors/a/pause", None).await;
    wait_until_stalled(&env, "a", false).await;
    env.put("/connectors/a/resume", None).await;
    wait_until_stalled(&env, "a", true).await;
    std::fs::remove_file(env.file("closed")).unwrap();
    wait_until_stalled(&env, "a", false).await;
    env.wait_until_idle("a").await;
    env.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn source_is_stalled_while_records_are_unacknowledged() {
    let mut env = super::start(&SHORT_STALL_TIMEOUT).await;
    append(&env.file("in.txt"), "one\n");
    env.create(
        "a",
        json!({ "connector.class": "FileStreamSource", "file": "in.txt", "topic": "t" }),
    )
    .await;
    env.wait_until_idle("a").await;
    env.stop_broker().await;
    append(&env.file("in.txt"), "two\n");
    assert_eq!(wait_until_stalled(&env, "a", true).await["state"], "RUNNING");
    env.start_broker().await;
    wait_until_stalled(&env, "a", false).await;
    env.wait_until_idle("a").await;
    env.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn source_is_stalled_while_waiting_for_external_system() {
    let mut env = super::start(&SHORT_STALL_TIMEOUT).await;
    append(&env.file("away"), "");
    env.create("a", json!({ "connector.class": "Numbers", "topic": "t" })).await;
    env.wait_until_idle("a").await;
    wait_until_stalled(&env, "a", true).await;
    std::fs::remove_file(env.file("away")).unwrap();
    wait_until_stalled(&env, "a", false).await;
    env.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn sink_is_starting_until_its_partitions_are_open() {
    let mut env = super::start(&[]).await;
    append(&env.file("silent"), "");
    env.produce("t", &[Some("one")]).await;
    env.create("a", json!({ "connector.class": "Gate", "topics": "t" })).await;
    let message = async || wait_until_stalled(&env, "a", false).await["message"].to_string();
    crate::support::eventually("the task to open its partitions", || async {
        let message = message().await;
        if message.contains("starting:") { Ok(()) } else { Err(message) }
    })
    .await;
    std::fs::remove_file(env.file("silent")).unwrap();
    env.wait_until_idle("a").await;
    assert_eq!(message().await, "null");
    env.stop_worker().await;
}
