//! Levels for all workers of a group: records of the config topic, in Kafka Connect's format.
//!
//! Each worker acts on those that are written while it runs. What it finds at its start is old.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use serde_json::{Value as Json, json};

use super::Level;
use crate::herder::{Herder, HerderError};
use crate::kafka::LogRecord;

const KEY: &str = "logger-cluster-";

impl Herder {
    /// Sets the level of a logger, and of all below it, in every worker of the group.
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

/// Changes this process's levels as the config topic says.
#[derive(Clone, Debug, Default)]
pub(crate) struct Follower {
    is_at_end: Arc<AtomicBool>,
}

impl Follower {
    /// Everything that was written before now has been read.
    pub(crate) fn begin(&self) {
        self.is_at_end.store(true, Ordering::Relaxed);
    }

    /// Takes a record of the topic. False when it is of another kind.
    pub(crate) fn take(&self, record: &LogRecord) -> bool {
        let key = record.key.as_deref().and_then(|key| std::str::from_utf8(key).ok());
        let Some(name) = key.and_then(|key| key.strip_prefix(KEY)) else { return false };
        if self.is_at_end.load(Ordering::Relaxed) {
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
