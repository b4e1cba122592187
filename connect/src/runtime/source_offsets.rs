//! The offsets of one source connector: where they are, and how a person's changes are written.

use client::{ProducerConfig, TransactionConfig, TransactionError, TransactionalProducer};

use super::shared::Shared;
use crate::api::OffsetMap;
use crate::config::Config;
use crate::config::connector::OFFSETS_TOPIC;
use crate::kafka::{OffsetStore, StoreError};

/// Why offsets were not altered.
#[derive(Debug, thiserror::Error)]
pub enum AlterError {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error("the transaction that alters the offsets has failed: {0}")]
    Transaction(#[from] TransactionError),
}

/// The store of a connector: its own topic if its configuration names one, else the worker's.
///
/// # Errors
/// When that topic cannot be created or read.
pub async fn store(
    shared: &Shared,
    connector: &str,
    config: &Config,
) -> Result<OffsetStore, StoreError> {
    let Some(topic) = config.get(OFFSETS_TOPIC) else { return Ok(shared.offsets.clone()) };
    // The configuration may be the stored one, with its references.
    let named = Config::from([(OFFSETS_TOPIC.to_owned(), topic.clone())]);
    let resolved = shared.settings.providers().resolve_apart(&named.into()).await.ok();
    let resolved = resolved.and_then(|mut resolved| resolved.config.remove(OFFSETS_TOPIC));
    let topic = resolved.ok_or_else(|| StoreError::NoTopic(topic.clone()))?;
    shared.offsets.with_topic((&shared.client, &shared.producer), connector, topic.trim()).await
}

/// Sets offsets in a connector's [`store`], or forgets those that are `None`. With exactly-once sources all change or none, and the
/// caller has fenced the connector's tasks before.
///
/// # Errors
/// When they cannot be written.
pub async fn alter(
    shared: &Shared,
    store: &OffsetStore,
    connector: &str,
    changes: Vec<(OffsetMap, Option<OffsetMap>)>,
) -> Result<(), AlterError> {
    if shared.settings.tasks.exactly_once {
        store.forget_in_fallback(connector, &changes).await?;
        // Not Kafka's `<group>-<connector>`: for a connector `a-0` that is the id of the first task of `a`.
        let id = TransactionConfig::new(format!(
            "{}-{connector}-offsets",
            shared.settings.tasks.group_id
        ));
        let producer = TransactionalProducer::new(&shared.client, ProducerConfig::default(), id);
        producer.init_transactions().await?;
        let written = async {
            producer.begin_transaction().await?;
            for record in store.records(connector, &changes) {
                producer.send(record).await?;
            }
            producer.commit_transaction().await
        };
        written.await.and(producer.close().await)?;
        store.mirror(changes);
    } else {
        store.write(connector, changes).await?;
    }
    store.flush_mirror().await;
    Ok(())
}
