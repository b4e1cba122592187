//! The initial load of a global table. It has no order to change, but the first event waits for it.

use super::boundary::{Boundary, Effect, Row, Rules};
use super::table::is_snapshot;
use crate::store::GlobalStores;
use protocol::Str;

#[derive(Debug)]
pub(super) struct GlobalLoad {
    pub topic: Str,
    /// Index into the topology's global tables.
    table: usize,
    timeout_ms: i64,
    /// The table's progress at the last check.
    offsets: Option<i64>,
    boundary: Boundary,
}

impl GlobalLoad {
    pub(super) fn new(topic: Str, table: usize, timeout_ms: i64) -> GlobalLoad {
        let rules = Rules { includes_updates: true, has_event_time: false, timeout_ms };
        GlobalLoad { topic, table, timeout_ms, offsets: None, boundary: Boundary::new(rules, None) }
    }

    /// Returns whether the first event must wait.
    pub(super) fn holds_back(&mut self, stores: &GlobalStores, now_ms: i64) -> bool {
        self.boundary.set_event(0, now_ms);
        let offsets = stores.offsets_read(self.table);
        let row = Row { time_ms: now_ms, effect: Effect::Insert, is_snapshot: None };
        let is_loading = match self.offsets.replace(offsets) {
            None => offsets == 0 || self.is_in_snapshot(stores, now_ms),
            Some(before) => before == offsets || self.boundary.admit(row, now_ms),
        };
        is_loading && self.boundary.holds_back(now_ms)
    }

    fn is_in_snapshot(&self, stores: &GlobalStores, now_ms: i64) -> bool {
        stores.last_record(self.table).is_some_and(|last| {
            is_snapshot(&last) == Some(true)
                && now_ms.saturating_sub(last.timestamp_ms) < self.timeout_ms
        })
    }

    /// Returns whether the first records after the wait continue the load, or `None` until they come.
    pub(super) fn is_late(&self, stores: &GlobalStores) -> Option<bool> {
        (self.offsets != Some(stores.offsets_read(self.table))).then(|| {
            let is_snapshot = stores.last_record(self.table).and_then(|last| is_snapshot(&last));
            is_snapshot.unwrap_or(self.offsets == Some(0))
        })
    }
}
