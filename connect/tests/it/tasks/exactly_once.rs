//! Source tasks that write in transactions.

use client::Isolation::{ReadCommitted, ReadUncommitted};
use connect::runtime::fencing::fence_tasks;
use serde_json::{Value, json};

use super::host::{Host, NAME, Owner, Task};
use super::{numbers, values};
use crate::support::{append, eventually};

/// With the boundary `interval` it commits only when it pauses or stops.
fn file_source(boundary: &str) -> Value {
    json!({
        "connector.class": "FileStreamSource", "file": "in.txt", "topic": "t", "batch.size": "7",
        "exactly.once.support": "required", "transaction.boundary": boundary,
    })
}

fn write_lines(host: &Host, range: std::ops::Range<usize>) {
    append(&host.env.file("in.txt"), &(numbers(range).join("\n") + "\n"));
}

async fn wait_until_written(host: &Host, count: usize) {
    eventually("uncommitted records", || async {
        let written = values(&host.env, "t", ReadUncommitted).await.len();
        if written == count { Ok(()) } else { Err(written.to_string()) }
    })
    .await;
}

/// A task that has committed the lines below 20, and has those below 50 in an open transaction.
async fn with_open_transaction(host: &Host) -> Task {
    write_lines(host, 0..20);
    let first = host.run(&file_source("poll"));
    first.wait_until_committed().await;
    first.stop().await;
    write_lines(host, 20..50);
    let second = host.run(&file_source("interval"));
    wait_until_written(host, 50).await;
    second
}

#[tokio::test(flavor = "multi_thread")]
async fn task_killed_before_commit_writes_no_duplicates() {
    let host = Host::start().await;
    with_open_transaction(&host).await.kill().await;
    let successor = host.run(&file_source("poll"));
    successor.wait_until_committed().await;
    assert_eq!(values(&host.env, "t", ReadCommitted).await, numbers(0..50));
    assert_eq!(values(&host.env, "t", ReadUncommitted).await.len(), 80);
    successor.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn successor_fences_zombie_task() {
    let host = Host::start().await;
    let zombie = with_open_transaction(&host).await;
    let successor = host.run(&file_source("poll"));
    successor.wait_until_committed().await;
    zombie.pause.send_replace(true);
    let trace = zombie.ended().await.unwrap();
    assert!(trace.contains("the transaction has failed"), "{trace}");
    assert_eq!(values(&host.env, "t", ReadCommitted).await, numbers(0..50));
    successor.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn leader_fences_task_without_successor() {
    let host = Host::start().await;
    let zombie = with_open_transaction(&host).await;
    let before = host.offset().await;
    fence_tasks(&host.shared.client, "connect-cluster", NAME, 3).await.unwrap();
    write_lines(&host, 50..60);
    // A pause makes it commit.
    zombie.pause.send_replace(true);
    assert!(zombie.ended().await.is_some());
    assert_eq!(values(&host.env, "t", ReadCommitted).await, numbers(0..20));
    assert_eq!(host.offset().await, before);
}

#[tokio::test(flavor = "multi_thread")]
async fn commits_on_stop_and_stale_task_writes_nothing() {
    let host = Host::start().await;
    with_open_transaction(&host).await.stop().await;
    write_lines(&host, 50..60);
    let outdated = Owner { has_newer_configs: true, ..Owner::default() };
    let trace = host.run_for(outdated, &file_source("poll")).ended().await.unwrap();
    assert!(trace.contains("newer task configurations"), "{trace}");
    assert_eq!(values(&host.env, "t", ReadCommitted).await, numbers(0..50));
}

#[tokio::test(flavor = "multi_thread")]
async fn connector_commits_and_aborts_transactions() {
    let host = Host::start().await;
    let task = host.run(&json!({
        "connector.class": "Numbers", "topic": "t", "count": "45", "transaction.boundary": "connector",
        "record.2": "commit", "record.12": "abort", "poll.15": "commit", "poll.25": "abort", "record.32": "commit",
    }));
    // Do not count records, since an abort drops unsent ones.
    eventually("the last record", || async {
        let last = values(&host.env, "t", ReadUncommitted).await.pop();
        if last.as_deref() == Some("44") { Ok(()) } else { Err(format!("{last:?}")) }
    })
    .await;
    // The last transaction is still open, so it is aborted.
    task.stop().await;
    let committed = [numbers(0..3), numbers(13..20), numbers(30..33)].concat();
    assert_eq!(values(&host.env, "t", ReadCommitted).await, committed);
    let offsets = [3, 13, 20, 30, 33].map(|next| json!({ "next": next }).to_string());
    assert_eq!(values(&host.env, "offsets", ReadCommitted).await, offsets);
}

#[tokio::test(flavor = "multi_thread")]
async fn rejects_unsupported_exactly_once_settings() {
    let host = Host::start().await;
    let undeclared = json!({ "connector.class": "Numbers", "exactly.once.support": "REQUIRED" });
    let mut too_long = file_source("interval");
    too_long["producer.override.transaction.timeout.ms"] = json!("1000");
    for (config, cause) in [
        (undeclared, "does not declare"),
        (file_source("connector"), "does not end transactions itself"),
        (too_long, "less than the producer's transaction.timeout.ms"),
    ] {
        let trace = host.run(&config).ended().await.unwrap();
        assert!(trace.contains(cause), "{trace}");
    }
    let mut env = super::start(&[]).await;
    let (status, response) = env.put("/connectors/a/config", Some(file_source("poll"))).await;
    assert!(status == 400 && response.to_string().contains("support=enabled"), "{response}");
    env.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn disowned_sink_neither_flushes_nor_commits() {
    let host = Host::start().await;
    host.env.produce("t", &[Some("one")]).await;
    let task = host.run(&json!({ "connector.class": "Gate", "topics": "t" }));
    host.env.wait_for_lines("calls", &["put"]).await;
    task.kill().await;
    assert_eq!(std::fs::read_to_string(host.env.file("calls")).unwrap(), "put\n");
    assert!(host.shared.client.admin().committed_offsets("connect-a").await.unwrap().is_empty());
}
