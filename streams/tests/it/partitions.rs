//! Custom partitioners, and validation of an app against its topics.

use crate::support::{Cluster, word_count};
use std::num::NonZeroU16;
use std::sync::Arc;
use streams::StreamsBuilder;

#[tokio::test(flavor = "multi_thread")]
async fn partitioners_receive_partition_count_and_may_multicast() {
    let cluster = Cluster::start().await;
    cluster.create(&[("lines", 1), ("copies", 5)]).await;
    let builder = StreamsBuilder::new();
    builder
        .stream::<Option<String>, String>("lines")
        .select_key(|_, line| line)
        .repartition_by("everywhere", NonZeroU16::new(3), |_, _, count| Some((0..count).collect()))
        .to_partitioned("copies", |_, _, count| Some(vec![1, count - 1]));
    cluster.produce_lines(&["one"]).await;
    let dir = tempfile::tempdir().unwrap();
    let worker = cluster.worker("app", &Arc::new(builder.build().unwrap()), dir.path()).await;
    worker.caught_up().await.unwrap();
    let mut partitions: Vec<_> = cluster.read("copies").await.iter().map(|r| r.partition).collect();
    partitions.sort_unstable();
    assert_eq!(partitions, [1, 1, 1, 4, 4, 4]);
    worker.shutdown().await;
    cluster.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn validates_edit_against_existing_internal_topics() {
    let cluster = Cluster::start().await;
    cluster.create(&[("lines", 2), ("app-counts-changelog", 1)]).await;
    let builder = StreamsBuilder::new();
    builder.stream::<String, String>("lines").group_by_key("g").count("counts");
    let by_key = builder.build().unwrap();
    let found = by_key.describe_partitions(&cluster.admin, "app").await.unwrap();
    let error_message = by_key.check_partitions("app", &found).unwrap_err().to_string();
    assert!(error_message.contains("`app-counts-changelog` has 1 partitions and the app needs 2"));

    let found = word_count().describe_partitions(&cluster.admin, "other").await.unwrap();
    assert_eq!(found, [("lines".to_owned(), 2)].into());
    word_count().check_partitions("other", &found).unwrap();
    cluster.shutdown().await;
}
