//! One budget for the buffers of many tasks.

use client::Isolation::ReadCommitted;
use connect::Idle;
use serde_json::json;

use super::{metric, values, wait_until_stalled};
use crate::support::eventually;

const BUDGET: usize = 16 << 20;
const TASKS: usize = 100;
const RECORDS: usize = 30;

#[tokio::test(flavor = "multi_thread")]
async fn hundred_tasks_finish_within_budget_despite_stuck_task() {
    let mut env = super::start(&[
        ("tasks.buffer.memory", &BUDGET.to_string()),
        ("task.stall.timeout.ms", "1000"),
        ("task.shutdown.graceful.timeout.ms", "1000"),
    ])
    .await;
    let held = || async { metric(&env, "task_buffer_bytes").await.unwrap() };
    // This task has unlimited records, and its producer sends none.
    let stuck = json!({
        "connector.class": "Numbers", "topic": "stuck", "count": "1000000000", "width": "10000",
        "producer.override.linger.ms": "3600000", "producer.override.batch.size": "1000000000",
    });
    env.create("stuck", stuck).await;
    eventually("the stuck task fills its share", || async {
        let held = held().await;
        if held > BUDGET / 2 - 20_000 { Ok(()) } else { Err(held.to_string()) }
    })
    .await;
    wait_until_stalled(&env, "stuck", true).await;
    let held_by_stuck = held().await;
    assert!(held_by_stuck <= BUDGET / 2, "{held_by_stuck}");

    // Together these write twice the budget, and their producers linger.
    let many = json!({
        "connector.class": "Numbers", "topic": "t", "count": RECORDS.to_string(), "width": "10000", "tasks.max": TASKS.to_string(),
        "producer.override.linger.ms": "200", "producer.override.batch.size": "500000",
    });
    env.create("many", many).await;
    eventually("all tasks finish", || async {
        let held = held().await;
        assert!(held <= BUDGET + TASKS * (64 << 10), "{held}");
        match env.herder().idle("many").await.unwrap() {
            Idle::Idle if held == held_by_stuck => Ok(()),
            other => Err(format!("{other:?} with {held} bytes")),
        }
    })
    .await;
    assert_eq!(values(&env, "t", ReadCommitted).await.len(), TASKS * RECORDS);
    env.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn sink_with_many_partitions_respects_budget_and_releases_it_when_idle() {
    let mut env = super::start(&[("tasks.buffer.memory", "1048576")]).await;
    let held = || async { metric(&env, "task_buffer_bytes").await.unwrap() };
    let topic = client::NewTopic::new("t").with_partitions(40);
    env.client().admin().create_topics(vec![topic]).await.unwrap();
    // Each record is a batch that is larger than a fetch.
    let source = json!({
        "connector.class": "Numbers", "topic": "t", "count": "60", "width": "65535", "producer.override.batch.size": "1",
    });
    env.create("source", source).await;
    env.wait_until_idle("source").await;
    crate::support::append(&env.file("closed"), "");
    env.create("sink", json!({ "connector.class": "Gate", "topics": "t" })).await;
    eventually("the sink holds records", || async {
        let held = held().await;
        assert!(held <= 1 << 20, "{held}");
        if held > 0 { Ok(()) } else { Err(held.to_string()) }
    })
    .await;
    std::fs::remove_file(env.file("closed")).unwrap();
    env.wait_until_idle("sink").await;
    eventually("the sink holds nothing", || async {
        let held = held().await;
        if held == 0 { Ok(()) } else { Err(held.to_string()) }
    })
    .await;
    env.stop_worker().await;
}
