//! Consumed records are purged from repartition topics.

use crate::support::{Cluster, word_count_with, words};
use client::{OffsetSpec, TopicPartition};
use std::time::Duration;
use streams::Guarantee;

const LINES: [&str; 3] = ["Hello Kafka Streams", "All streams lead to Kafka", "Join Kafka Summit"];

/// Returns the retained and total record counts of both partitions.
async fn records(cluster: &Cluster, topic: &str) -> Vec<(i64, i64)> {
    let mut counts = Vec::new();
    for partition in 0..2 {
        let id = TopicPartition::new(topic.to_owned(), partition);
        let mut ends = Vec::new();
        for spec in [OffsetSpec::Earliest, OffsetSpec::Latest] {
            let listed = cluster.admin.list_offsets(&[(id.clone(), spec)]).await;
            ends.push(listed.into_iter().next().unwrap().1.unwrap().offset);
        }
        counts.push((ends[1] - ends[0], ends[1]));
    }
    counts
}

#[tokio::test(flavor = "multi_thread")]
async fn purges_consumed_repartition_records() {
    let mut cluster = Cluster::start().await;
    cluster.create(&[("lines", 2), ("word-counts", 2)]).await;
    // Avoid transaction markers, which occupy offsets.
    let topology = word_count_with(|topology| topology.with_guarantee(Guarantee::AtLeastOnce));
    for round in 1..=3 {
        cluster.produce_lines(&LINES).await;
        // Restore from the changelog each time.
        let dir = tempfile::tempdir().unwrap();
        let worker = cluster.worker("app", &topology, dir.path()).await;
        worker.caught_up().await.unwrap();
        let repartition = loop {
            let found = records(&cluster, "app-by-word-repartition").await;
            if found.iter().all(|(left, _)| *left == 0) {
                break found;
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        };
        let written: i64 = repartition.iter().map(|(_, end)| end).sum();
        assert_eq!(written, round * 11);
        let lines: i64 = records(&cluster, "lines").await.iter().map(|(left, _)| left).sum();
        assert_eq!(lines, round * 3, "topics of the user's keep their records");
        worker.shutdown().await;
        cluster.restart().await;
    }
    let all = [LINES; 3].concat();
    assert_eq!(cluster.latest("word-counts").await, (words(&all), 33));
    cluster.shutdown().await;
}
