//! A restoring task blocks neither other tasks nor the group.

use crate::support::{Cluster, wait_for, word_count_with};
use client::{ProducerConfig, ProducerRecord, TransactionConfig, TransactionalProducer};
use streams::{Guarantee, WorkerStatus};

fn has_tasks(count: usize) -> impl Fn(&WorkerStatus) -> bool {
    move |status| status.tasks.len() == count
}

#[tokio::test(flavor = "multi_thread")]
async fn worker_joins_classic_group_while_another_one_restores() {
    let cluster = Cluster::start().await;
    cluster.create(&[("lines", 2), ("word-counts", 1), ("app-counts-changelog", 2)]).await;
    // The restoration of one task lasts as long as this transaction.
    let identity = TransactionConfig::new("predecessor");
    let producer = TransactionalProducer::new(&cluster.client, ProducerConfig::default(), identity);
    producer.init_transactions().await.unwrap();
    producer.begin_transaction().await.unwrap();
    let row = ProducerRecord::new("app-counts-changelog", 10_i64.to_be_bytes().to_vec());
    producer.send(row.with_key("word")).await.unwrap().await.unwrap();

    let topology = word_count_with(|topology| topology.with_guarantee(Guarantee::ExactlyOnceV2));
    let dirs = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let first = cluster.worker("app", &topology, dirs[0].path()).await;
    let running = |status: &WorkerStatus| status.tasks.iter().filter(|of| !of.restoring).count();
    wait_for(&first, |status| status.tasks.len() == 4 && running(status) == 3).await;
    let second = cluster.worker("app", &topology, dirs[1].path()).await;
    wait_for(&second, has_tasks(2)).await;
    wait_for(&first, has_tasks(2)).await;

    producer.commit_transaction().await.unwrap();
    cluster.produce_lines(&["word"]).await;
    first.caught_up().await.unwrap();
    assert_eq!(cluster.latest("word-counts").await, ([("word".to_owned(), 11)].into(), 1));
    first.shutdown().await;
    second.shutdown().await;
    drop(producer);
    cluster.shutdown().await;
}
