//! Cluster-wide log levels, stored in the config topic in Kafka Connect's format.
//!
//! A worker applies only the records written while it is running.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use serde_json::{Value as Json, json};

use super::Level;
use crate::herder::{Herder, HerderError};
use crate::kafka::LogRecord;

const KEY: &str = "logger-cluster-";

impl Herder {
    /// Sets the level of a logger and its descendants on all workers in the group.
    ///
    /// # Errors
    /// When it cannot be written.
    pub(crate) async fn set_cluster_level(
        &self,
        name: &str,
        level: Level,
    ) -> Result<(), HerderError> {
        let record = (format!("{KEY}{name}"), Some(json!({ "level": level.name() }).to_string()));
        self.started()?.write_encoded(vec![record]).await
    }
}

/// Applies log level records from the config topic.
#[derive(Clone, Debug, Default)]
pub(crate) struct LevelListener {
    is_replayed: Arc<AtomicBool>,
}

impl LevelListener {
    /// Marks the end of the initial replay.
    pub(crate) fn begin(&self) {
        self.is_replayed.store(true, Ordering::Relaxed);
    }

    /// Applies a record. Returns `false` if it is not a log level record.
    pub(crate) fn apply(&self, record: &LogRecord) -> bool {
        let key = record.key.as_deref().and_then(|key| std::str::from_utf8(key).ok());
        let Some(name) = key.and_then(|key| key.strip_prefix(KEY)) else { return false };
        if self.is_replayed.load(Ordering::Relaxed) {
            let value: Option<Json> =
                record.value.as_deref().and_then(|value| serde_json::from_slice(value).ok());
            let level = value.as_ref().and_then(|value| Level::parse(value["level"].as_str()?));
            match level.map(|level| super::set(name, level)) {
                Some(Ok(changed)) => tracing::info!(name, ?changed, "set log levels"),
                Some(Err(error)) => tracing::warn!(name, %error, "skipping a log level"),
                None => tracing::warn!(name, "skipping an invalid log level"),
            }
        }
        true
    }
}
