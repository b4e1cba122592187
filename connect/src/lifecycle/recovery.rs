//! Stops the connectors of a recovered cluster.
//!
//! A recovery restores the config topic. Its connectors would immediately run against the systems of
//! the original cluster, even in a drill. The first worker with a new `recovery.id` therefore stops them
//! all, and then writes the id to the config topic, so that connectors stay resumed after a restart.
//!
//! A recovered topic reuses the offsets after its restore point. Sinks therefore receive the id as part
//! of each topic's id, also after the setting has been removed.
//!
//! A failover to a standby has the same effects, but a switchover reuses no offset. The part
//! `failover-N` of an id therefore means the same in both clusters of a pair, and an id that has only
//! this part keeps the stored recovery.

use std::collections::BTreeSet;
use std::sync::Arc;

use parking_lot::Mutex;
use serde::Deserialize;
use serde_json::json;

use crate::herder::config_record::ConfigRecord;
use crate::herder::names::TargetState;
use crate::kafka::{LogRecord, StoreError, TopicLog};

const RECORD_KEY: &str = "recovery-id";
const FAILOVER_PREFIX: &str = "failover-";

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
        let configured_id = configured_id.map(|id| {
            let (recovery, failover) = split(id);
            join(recovery.map(|recovery| format!("{recovery}/{cluster_id}")).as_deref(), failover)
        });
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

    /// Returns the id to store, if the configured one names another recovery or failover.
    fn next_id(&self, stored: Option<&str>) -> Option<String> {
        let (recovery, failover) = split(self.configured_id.as_deref()?);
        let (stored_recovery, stored_failover) = stored.map_or_default(split);
        let next = match recovery {
            // A recovered cluster may number its failovers from the beginning.
            Some(_) if recovery != stored_recovery => join(recovery, failover),
            _ => join(stored_recovery, failover.or(stored_failover)),
        };
        (Some(next.as_str()) != stored).then_some(next)
    }

    /// Stops the connectors unless a worker has done so, and returns the id of the last recovery.
    /// `log` must have been read to its end.
    pub(crate) async fn finish(&self, log: &TopicLog) -> Result<Option<String>, StoreError> {
        let Observed { id, connectors } = self.observed.lock().take().unwrap_or_default();
        let Some(new_id) = self.next_id(id.as_deref()) else {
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

/// Splits an id of the form `RECOVERY`, `failover-N` or `RECOVERY,failover-N`.
fn split(id: &str) -> (Option<&str>, Option<&str>) {
    let (recovery, last) =
        id.rsplit_once(',').map_or((None, id), |(rest, last)| (Some(rest), last));
    let is_failover = last.strip_prefix(FAILOVER_PREFIX).is_some_and(|n| n.parse::<u64>().is_ok());
    if is_failover { (recovery, Some(last)) } else { (Some(id), None) }
}

fn join(recovery: Option<&str>, failover: Option<&str>) -> String {
    Vec::from_iter(recovery.into_iter().chain(failover)).join(",")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failovers_and_recoveries_change_the_id_and_switchovers_do_not() {
        let mut stored = None;
        for (configured, cluster, expected) in [
            ("failover-1", "b", Some("failover-1")),
            ("failover-1", "a", None),
            ("noon", "c", Some("noon/c")),
            ("", "d", None),
            ("noon", "c", None),
            ("failover-1", "d", Some("noon/c,failover-1")),
            ("noon,failover-1", "c", None),
            ("noon", "c", None),
            ("noon,failover-4", "c", Some("noon/c,failover-4")),
            ("failover-4", "d", None),
            ("noon", "e", Some("noon/e")),
        ] {
            let id = (!configured.is_empty()).then_some(configured);
            let next = Recovery::new(id, cluster).next_id(stored.as_deref());
            assert_eq!(next.as_deref(), expected, "{configured} in {cluster} after {stored:?}");
            stored = next.or(stored);
        }
    }
}
