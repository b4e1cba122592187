//! Source task acknowledgements and gauges.

use client::Isolation::{ReadCommitted, ReadUncommitted};
use serde_json::json;

use super::host::Host;
use super::{metric, read, values};
use crate::support::eventually;

#[tokio::test(flavor = "multi_thread")]
async fn acknowledges_written_or_dead_lettered_records_and_removes_gauges_with_task() {
    let mut env = super::start(&[]).await;
    let config = json!({
        "connector.class": "Numbers", "topic": "t", "count": "12", "acknowledgements": "acks",
    });
    env.create("a", config.clone()).await;
    let offsets = super::numbers(0..12);
    env.wait_for_lines("acks", &offsets.iter().map(String::as_str).collect::<Vec<_>>()).await;

    // The converter rejects strings.
    let mut rejected = config;
    rejected["value.converter"] = json!("ByteArrayConverter");
    rejected["acknowledgements"] = json!("letters");
    env.create("b", rejected.clone()).await;
    env.wait_for_state("b", Some(0), "FAILED").await;
    assert!(!env.file("letters").exists());
    rejected["errors.tolerance"] = json!("all");
    rejected["errors.deadletterqueue.topic.name"] = json!("broken");
    rejected["errors.deadletterqueue.topic.replication.factor"] = json!("1");
    env.create("c", rejected).await;
    env.wait_for_lines("letters", &["-"; 12]).await;
    assert_eq!(values(&env, "broken", ReadCommitted).await.len(), 12);

    let next = async |connector: &str| {
        let name = format!(r#"next_number{{connector="{connector}",task="0",topic="t"}}"#);
        metric(&env, &name).await
    };
    let until = async |expected: Option<usize>| {
        eventually("the gauge", || async {
            let found = next("a").await;
            if found == expected { Ok(()) } else { Err(format!("{found:?}")) }
        })
        .await;
    };
    until(Some(12)).await;
    assert_eq!(next("b").await, None);
    env.put("/connectors/a/stop", None).await;
    until(None).await;
    env.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn acknowledges_transactional_records_on_commit() {
    let host = Host::start().await;
    let task = host.run(&json!({
        "connector.class": "Numbers", "topic": "t", "count": "9", "acknowledgements": "acks",
        "transaction.boundary": "connector", "record.1": "commit", "record.3": "abort", "record.5": "commit",
    }));
    eventually("the last record", || async {
        let last = values(&host.env, "t", ReadUncommitted).await.pop();
        if last.as_deref() == Some("8") { Ok(()) } else { Err(format!("{last:?}")) }
    })
    .await;
    // The last transaction is open, so it is aborted.
    task.stop().await;
    let committed = read(&host.env, "t", ReadCommitted).await;
    let offsets: Vec<i64> = committed.iter().map(|record| record.offset).collect();
    let [a, b, c, d] = offsets[..] else { panic!("{offsets:?}") };
    let acknowledged = std::fs::read_to_string(host.env.file("acks")).unwrap();
    assert_eq!(acknowledged, format!("{a}\n{b}\n-\n-\n{c}\n{d}\n"));
}
