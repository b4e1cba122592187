//! Recognizes rows of a load that arrive after its first event.

use super::table::{ENDED, ENDED_EMPTY, LOADING, is_snapshot, row};
use crate::ProcessError;
use crate::record::Record;
use crate::state::{TaskStores, Variable};
use crate::store::StoreError;

#[derive(Debug)]
pub(in crate::task) struct LateRows {
    pub(super) stage: Variable,
    pub(super) last_event: Variable,
    /// The index of the first store with the table's rows.
    pub(super) store: Option<usize>,
    pub(super) has_event_time: bool,
}

impl LateRows {
    /// Returns whether `record` would have been part of the load, had the events waited for it.
    pub(in crate::task) fn include(
        &self,
        record: &Record,
        stores: &mut TaskStores,
    ) -> Result<bool, StoreError> {
        let stage = stores.variables.get(self.stage);
        if stage == Some(LOADING) || record.key.is_null() || record.value.is_null() {
            return Ok(false);
        }
        let is_first = stage == Some(ENDED_EMPTY);
        if is_first {
            stores.variables.set(self.stage, Some(ENDED));
        }
        let Some(event_ms) = stores.variables.get(self.last_event) else { return Ok(false) };
        match (is_snapshot(record), self.store) {
            (Some(false), _) => Ok(false),
            // A repeated snapshot adds no rows.
            (Some(true), Some(store)) => match row(stores, store, &record.key) {
                Err(ProcessError::Store(error)) => Err(error),
                found => Ok(matches!(found, Ok(None))),
            },
            (Some(true), None) => Ok(is_first),
            (None, _) => Ok(is_first && (!self.has_event_time || record.timestamp_ms <= event_ms)),
        }
    }
}
