//! Stops the connectors of a recovered cluster.
//!
//! A recovery restores the config topic. Its connectors would immediately run against the systems of
//! the original cluster, even in a drill. The first worker with a new `recovery.id` therefore stops them
//! all, and then writes the id to the config topic, so that connectors stay resumed after a restart.
//!
//! A recovered topic reuses the offsets after its restore point. Sinks therefore receive the id as part
//! of each topic's id, also after the setting has been removed.

use std::collections::BTreeSet;
use std::sync::Arc;

use parking_lot::Mutex;
use serde::Deserialize;
use serde_json::json;

use crate::herder::config_record::ConfigRecord;
use crate::herder::names::TargetState;
use crate::kafka::{LogRecord, StoreError, TopicLog};

const RECORD_KEY: &str = "recovery-id";

/// Observes the config topic while a worker starts. Clones share their state.
#[derive(Clone, Debug)]
pub(crate) struct Recovery {
    configured_id: Option<String>,
    /// `None` once the worker has started.
    observed: Arc<Mutex<Option<Observed>>>,
}

#[derive(Debug, Default)]
struct Observed {
    id: Option<String>,
    connectors: BTreeSet<String>,
}

#[derive(Deserialize)]
struct IdRecord {
    id: String,
}

impl Recovery {
    pub(crate) fn new(configured_id: Option<&str>, cluster_id: &str) -> Self {
        // Two recoveries to the same restore point differ only in their cluster ids.
        let configured_id = configured_id.map(|id| format!("{id}/{cluster_id}"));
        let observed = Arc::new(Mutex::new(Some(Observed::default())));
        Self { configured_id, observed }
    }

    pub(crate) fn observe(&self, record: &LogRecord) {
        let mut observed = self.observed.lock();
        let Some(observed) = observed.as_mut() else { return };
        let key =
            record.key.as_deref().and_then(|key| str::from_utf8(key).ok()).unwrap_or_default();
        let value = record.value.as_deref();
        if key == RECORD_KEY {
            let record = value.and_then(|value| serde_json::from_slice::<IdRecord>(value).ok());
            observed.id = record.map(|record| record.id);
        } else if self.configured_id.is_some()
            && let Ok(Some(ConfigRecord::Connector { name, config })) =
                ConfigRecord::parse(key, value)
        {
            match config {
                Some(_) => observed.connectors.insert(name),
                None => observed.connectors.remove(&name),
            };
        }
    }

    /// Stops the connectors unless a worker has done so, and returns the id of the last recovery.
    /// `log` must have been read to its end.
    pub(crate) async fn finish(&self, log: &TopicLog) -> Result<Option<String>, StoreError> {
        let Observed { id, connectors } = self.observed.lock().take().unwrap_or_default();
        let Some(new_id) = self.configured_id.clone().filter(|new| Some(new) != id.as_ref()) else {
            return Ok(id);
        };
        if !connectors.is_empty() {
            tracing::warn!(?connectors, "stopping the restored connectors until they are resumed");
            let records = connectors
                .iter()
                .flat_map(|name| ConfigRecord::for_target(name, TargetState::Stopped));
            log.write(records.map(|record| record.encode()).collect()).await?;
        }
        let value = json!({ "id": new_id }).to_string();
        log.write(vec![(RECORD_KEY.to_owned(), Some(value))]).await?;
        Ok(Some(new_id))
    }
}
