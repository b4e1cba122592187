//! The transactional ids of exactly-once sources, and how the leader fences the producers that use
//! them.

use client::{Client, ProducerConfig, TransactionConfig, TransactionError, TransactionalProducer};
use futures_util::{StreamExt, TryStreamExt, stream};

use connect_group::TaskId;

/// Maximum number of producers fenced concurrently.
const MAX_CONCURRENT: usize = 16;

/// A failure to fence a producer, which may still write.
#[derive(Debug, thiserror::Error)]
#[error("cannot fence the producer with the transactional id {transactional_id}: {source}")]
pub struct FencingError {
    pub transactional_id: String,
    pub source: TransactionError,
}

/// Returns a source task's transactional ID, as in Kafka.
pub fn transactional_id(group_id: &str, id: &TaskId) -> String {
    format!("{group_id}-{id}")
}

/// Fences the producers of a connector's first `tasks` tasks. When it returns, their open
/// transactions have ended, and they cannot write any more.
///
/// # Errors
/// If a coordinator rejects the request or does not respond within a minute. Safe to retry.
pub async fn fence_tasks(
    client: &Client,
    group_id: &str,
    connector: &str,
    tasks: u32,
) -> Result<(), FencingError> {
    let ids: Vec<String> =
        (0..tasks).map(|task| transactional_id(group_id, &TaskId::new(connector, task))).collect();
    stream::iter(ids).map(Ok).try_for_each_concurrent(MAX_CONCURRENT, |id| fence(client, id)).await
}

async fn fence(client: &Client, transactional_id: String) -> Result<(), FencingError> {
    let transactions = TransactionConfig::new(&transactional_id);
    let producer = TransactionalProducer::new(client, ProducerConfig::default(), transactions);
    producer.init_transactions().await.map_err(|source| FencingError { transactional_id, source })
}
