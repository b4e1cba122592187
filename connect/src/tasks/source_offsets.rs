//! Selects a source connector's offset store and applies user changes.

use client::{ProducerConfig, TransactionConfig, TransactionError, TransactionalProducer};

use super::shared::Shared;
use crate::api::OffsetMap;
use crate::api::config::{Config, ConfigProblem};
use crate::definitions::connector::OFFSETS_TOPIC;
use crate::kafka::{OffsetStore, StoreError};
use crate::settings::WorkerSettings;

/// An error altering offsets.
#[derive(Debug, thiserror::Error)]
pub enum AlterError {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error("the transaction that alters the offsets has failed: {0}")]
    Transaction(#[from] TransactionError),
}

/// Returns a connector's configured offset topic. References in `config` are not resolved.
pub(crate) fn configured_topic<'a>(
    worker: &WorkerSettings,
    config: &'a Config,
) -> Result<Option<&'a str>, ConfigProblem> {
    let rejected = |reason: &str| Err(ConfigProblem::invalid(OFFSETS_TOPIC, reason));
    match config.get(OFFSETS_TOPIC).map_or("", |topic| topic.trim()) {
        "" => Ok(None),
        topic if topic.contains("${") => {
            rejected("a config provider cannot give this value, because it may be a secret")
        }
        topic if topic == worker.tasks.reserved.offset_topic => Ok(Some(topic)),
        topic => match worker.tasks.reserved.check_write(topic) {
            Ok(()) => Ok(Some(topic)),
            Err(error) => rejected(&error.to_string()),
        },
    }
}

/// Returns the store for a connector's configured offset topic, or the worker's. Call
/// [`OffsetStore::refresh`] before reading.
///
/// Earlier releases ignored this key. Without exactly-once support, an unusable topic therefore
/// falls back to the worker's, which mirrors all offsets. There is no fallback if the topic holds
/// the connector's offsets, since they would apply again after a repair.
///
/// # Errors
/// When that topic cannot be used.
pub async fn store(
    shared: &Shared,
    connector: &str,
    config: &Config,
) -> Result<OffsetStore, StoreError> {
    let Ok(Some(topic)) = configured_topic(&shared.settings, config) else {
        return Ok(shared.offsets.clone());
    };
    let clients = (&shared.client, &shared.producer);
    match shared.offsets.with_topic(clients, connector, topic).await {
        Err(error @ (StoreError::Create { .. } | StoreError::NotCompacted { .. }))
            if !error.is_retriable() && !shared.settings.tasks.exactly_once =>
        {
            if matches!(error, StoreError::NotCompacted { .. })
                && OffsetStore::topic_has_offsets(clients, connector, topic).await?
            {
                return Err(error);
            }
            tracing::warn!(connector, %error, "the connector's offsets are kept in the worker's topic");
            Ok(shared.offsets.clone())
        }
        store => store,
    }
}

/// Sets offsets in a connector's [`store`], deleting those that are `None`. With exactly-once
/// support this is atomic, and the caller must first fence the tasks.
///
/// # Errors
/// When they cannot be written.
pub async fn alter(
    shared: &Shared,
    store: &OffsetStore,
    connector: &str,
    changes: Vec<(OffsetMap, Option<OffsetMap>)>,
) -> Result<(), AlterError> {
    // Refresh to reuse each partition's existing key.
    store.refresh().await?;
    if shared.settings.tasks.exactly_once {
        store.delete_from_fallback(connector, &changes).await?;
        // Avoid Kafka's `<group>-<connector>`, where connector `a-0` collides with task 0 of `a`.
        let id = TransactionConfig::new(format!(
            "{}-{connector}-offsets",
            shared.settings.tasks.group_id.lock()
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
