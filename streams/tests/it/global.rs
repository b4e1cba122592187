//! Global tables.

use crate::support::Cluster;
use client::{OffsetSpec, ProducerRecord, TopicPartition};
use std::sync::Arc;
use streams::StreamsBuilder;

#[tokio::test(flavor = "multi_thread")]
async fn global_table_loads_before_processing_and_stays_updated() {
    let cluster = Cluster::start().await;
    cluster.create(&[("prices", 3), ("lines", 2), ("priced", 1)]).await;
    let builder = StreamsBuilder::new();
    let prices = builder.global_table::<String, i64>("prices", "all-prices");
    let lines = builder.stream::<Option<String>, String>("lines");
    let keyed = lines.select_key(|_, line| line);
    keyed
        .left_join_global(&prices, |_, line| Some(line), |_, _, price| price.unwrap_or(-1))
        .to("priced");
    let topology = Arc::new(builder.build().unwrap());
    let price = |n: i64, price: i64| {
        ProducerRecord::new("prices", price.to_be_bytes().to_vec()).with_key(format!("p{n}"))
    };
    let priced = async |worker: &streams::WorkerHandle| {
        cluster.produce_lines(&["p0", "p5999"]).await;
        worker.caught_up().await.unwrap();
        cluster.latest("priced").await.0.into_values().collect::<Vec<i64>>()
    };
    cluster.produce((0..6_000).map(|n| price(n, n)).collect()).await;
    let dir = tempfile::tempdir().unwrap();
    let worker = cluster.worker("app", &topology, dir.path()).await;
    assert_eq!(priced(&worker).await, [0, 5999]);
    cluster.produce(vec![price(0, 7)]).await;
    while priced(&worker).await != [7, 5999] {}
    worker.shutdown().await;

    // A tombstone is deleted from the topic while the worker is offline.
    cluster.produce(vec![ProducerRecord { value: None, ..price(5999, 0) }]).await;
    let partitions = [0, 1, 2].map(|p| (TopicPartition::new("prices", p), OffsetSpec::Latest));
    let ends = cluster.admin.list_offsets(&partitions).await.into_iter();
    let ends: Vec<_> = ends.map(|(id, end)| (id, end.unwrap().offset)).collect();
    for (_, deleted) in cluster.admin.delete_records(&ends).await.unwrap() {
        deleted.unwrap();
    }
    cluster.produce(vec![price(0, 9)]).await;
    let worker = cluster.worker("app", &topology, dir.path()).await;
    assert_eq!(priced(&worker).await, [9, -1]);
    cluster.produce(vec![price(5999, 1)]).await;
    while priced(&worker).await != [9, 1] {}
    worker.shutdown().await;

    // The local store has rows that the new topic lacks.
    cluster.admin.delete_topics(&["prices".to_owned()]).await.unwrap();
    cluster.create(&[("prices", 3)]).await;
    cluster.produce(vec![price(0, 8)]).await;
    let worker = cluster.worker("app", &topology, dir.path()).await;
    assert_eq!(priced(&worker).await, [8, -1]);
    worker.shutdown().await;
    cluster.shutdown().await;
}
