//! Input that is written in transactions.

use crate::support::{Cluster, wait_for, word_count, words};
use client::{ProducerConfig, ProducerRecord, TransactionConfig, TransactionalProducer};
use std::time::Duration;

const TIMEOUT: Duration = Duration::from_secs(60);

#[tokio::test(flavor = "multi_thread")]
async fn skips_aborted_records_and_transaction_markers() {
    let cluster = Cluster::start().await;
    cluster.create(&[("lines", 1), ("word-counts", 1)]).await;
    let transaction = TransactionConfig::new("writer");
    let producer =
        TransactionalProducer::new(&cluster.client, ProducerConfig::default(), transaction);
    producer.init_transactions().await.unwrap();
    let write = async |line: &'static str, commits: bool| {
        producer.begin_transaction().await.unwrap();
        producer.send(ProducerRecord::new("lines", line)).await.unwrap();
        producer.flush().await.unwrap();
        match commits {
            true => producer.commit_transaction().await.unwrap(),
            false => producer.abort_transaction().await.unwrap(),
        }
    };
    write("one", false).await;
    write("one two", true).await;
    let state = tempfile::tempdir().unwrap();
    // An offset committed past the last record survives a restart, although the stored position is
    // lower.
    for _ in 0..2 {
        let worker = cluster.worker("app", &word_count(), state.path()).await;
        tokio::time::timeout(TIMEOUT, worker.caught_up()).await.unwrap().unwrap();
        let read = wait_for(&worker, |status| {
            status.lag == 0 && status.tasks.iter().flat_map(|t| &t.inputs).all(|i| i.end >= 0)
        });
        tokio::time::timeout(TIMEOUT, read).await.unwrap();
        worker.shutdown().await;
    }
    assert_eq!(cluster.latest("word-counts").await.0, words(&["one two"]));
    write("two", false).await;
    let worker = cluster.worker("app", &word_count(), state.path()).await;
    tokio::time::timeout(TIMEOUT, worker.caught_up()).await.unwrap().unwrap();
    assert_eq!(cluster.latest("word-counts").await.0, words(&["one two"]));
    worker.shutdown().await;
    drop(producer);
    cluster.shutdown().await;
}
