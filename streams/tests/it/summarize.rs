//! Built-in aggregates across restorations and edits.

use crate::support::{Cluster, wait_for};
use client::ProducerRecord;
use std::sync::Arc;
use streams::{Topology, WorkerState};

const MEDIAN: &str = "{name: s, summarize: {fields: [{name: x, median: value}]}}";

fn app(input: &str, steps: &str) -> Arc<Topology> {
    let yaml = format!(
        "
{input}: [{{name: in, topic: in, value: json}}]
pipelines: [{{name: p, from: in, steps: [{{name: g, groupBy: {{key: '0'}}}}, {steps}], to: {{topic: out}}}}]"
    );
    let spec = serde_json::from_value(serde_saphyr::from_str(&yaml).unwrap()).unwrap();
    Arc::new(streams::app::compile_app(&spec).unwrap())
}

async fn start() -> Cluster {
    let cluster = Cluster::start().await;
    cluster.create(&[("in", 1), ("out", 1)]).await;
    cluster
}

/// Processes `numbers`, which are also the timestamps, on a worker without local state. Returns the
/// latest result.
async fn run(
    cluster: &Cluster,
    topology: &Arc<Topology>,
    numbers: impl IntoIterator<Item = i64>,
) -> String {
    let record = |number: i64| ProducerRecord {
        timestamp_ms: Some(number),
        ..ProducerRecord::new("in", number.to_string()).with_key((number % 100).to_string())
    };
    cluster.produce(numbers.into_iter().map(record).collect()).await;
    let dir = tempfile::tempdir().unwrap();
    let worker = cluster.worker("app", topology, dir.path()).await;
    worker.caught_up().await.unwrap();
    worker.shutdown().await;
    let latest = cluster.read("out").await.pop().unwrap();
    String::from_utf8(latest.value.unwrap().to_vec()).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn restores_accumulators_only_for_the_same_aggregates() {
    let cluster = start().await;
    assert_eq!(run(&cluster, &app("tables", MEDIAN), 0..100).await, r#"{"x":49.5}"#);

    let dir = tempfile::tempdir().unwrap();
    let edited =
        cluster.worker("app", &app("tables", &MEDIAN.replace("median", "max")), dir.path()).await;
    let status = wait_for(&edited, |status| status.state == WorkerState::Error).await;
    assert!(
        status.message.as_ref().is_some_and(|message| message.contains("aggregates")),
        "{status:?}"
    );
    edited.shutdown().await;

    assert_eq!(run(&cluster, &app("tables", MEDIAN), 100..140).await, r#"{"x":89.5}"#);
    cluster.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn longer_grace_period_does_not_reopen_windows() {
    let cluster = start().await;
    let with_grace = |grace| {
        app(
            "sources",
            &format!(
                "{{name: w, windowedBy: {{tumbling: 10ms, grace: {grace}, retention: 1h}}}}, {MEDIAN}"
            ),
        )
    };
    assert_eq!(run(&cluster, &with_grace("0s"), 0..101).await, r#"{"x":100.0}"#);
    assert_eq!(run(&cluster, &with_grace("1m"), [200, 102, 5]).await, r#"{"x":101.0}"#);
    cluster.shutdown().await;
}
