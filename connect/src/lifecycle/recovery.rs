//! Stops the connectors of a recovered cluster.
//!
//! A recovery restores the config topic. Its connectors would immediately run against the systems of
//! the original cluster, even in a drill. The first worker with a new `recovery.id` therefore stops them
//! all, and then writes the id to the config topic, so that connectors stay resumed after a restart.

use std::collections::BTreeSet;
use std::sync::Arc;

use parking_lot::Mutex;
use serde_json::json;

use crate::herder::config_record::ConfigRecord;
use crate::herder::names::TargetState;
use crate::kafka::{LogRecord, StoreError, TopicLog};

const RECORD_KEY: &str = "recovery-id";

/// Observes the config topic while a worker starts. Clones share their state.
#[derive(Clone, Debug)]
pub(super) struct Recovery {
    record_value: String,
    /// The connectors to stop, or `None` once the config topic has the id.
    connectors: Arc<Mutex<Option<BTreeSet<String>>>>,
}

impl Recovery {
    pub(super) fn new(id: &str) -> Self {
        let connectors = Arc::new(Mutex::new(Some(BTreeSet::new())));
        Self { record_value: json!({ "id": id }).to_string(), connectors }
    }

    pub(super) fn observe(&self, record: &LogRecord) {
        let mut state = self.connectors.lock();
        let Some(connectors) = state.as_mut() else { return };
        let key =
            record.key.as_deref().and_then(|key| str::from_utf8(key).ok()).unwrap_or_default();
        let value = record.value.as_deref();
        if key == RECORD_KEY && value == Some(self.record_value.as_bytes()) {
            *state = None;
        } else if let Ok(Some(ConfigRecord::Connector { name, config })) =
            ConfigRecord::parse(key, value)
        {
            match config {
                Some(_) => connectors.insert(name),
                None => connectors.remove(&name),
            };
        }
    }

    /// Stops the connectors unless a worker has done so. `log` must have been read to its end.
    pub(super) async fn stop_connectors(&self, log: &TopicLog) -> Result<(), StoreError> {
        let Some(connectors) = self.connectors.lock().clone() else { return Ok(()) };
        if !connectors.is_empty() {
            tracing::warn!(?connectors, "stopping the restored connectors until they are resumed");
            let state = Some(TargetState::Stopped);
            let stop = |name| ConfigRecord::TargetState { name, state }.encode();
            log.write(connectors.into_iter().map(stop).collect()).await?;
        }
        log.write(vec![(RECORD_KEY.to_owned(), Some(self.record_value.clone()))]).await
    }
}
