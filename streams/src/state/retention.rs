//! Row expiry in stores with a retention period.
//!
//! A row expires, and becomes invisible, once the store has a row that is newer by the retention
//! period. Windows in memory are removed in one pass. An incremental sweep removes the other rows:
//! each put checks a few, so the cost is independent of store size. Removals are written to the
//! changelog, which therefore needs only compaction and never loses a commit to broker retention.

use super::{KeyParts, Scan, TaskStores, Variable, Variables, versioned};
use crate::ProcessError;
use crate::store::{KeyRange, StoreDefinition, StoreKind};

/// Rows swept per put. The sweep must outpace insertion.
const SWEPT_ROWS_PER_PUT: usize = 4;
/// Minimum store time between the starts of two sweeps.
const MIN_SWEEP_INTERVAL_MS: i64 = 1_000;
/// A sweep also visits the tombstones that the engine has not compacted yet, up to one per earlier
/// put. To keep the cost per put constant, sweeps are this fraction of all puts apart.
const TOMBSTONES_PER_PUT: u64 = 4;
/// Upper bound on that distance, and so on the expired rows that it leaves in the store.
const MAX_PUTS_BETWEEN_SWEEPS: u64 = 100_000;

/// Expiry state of a store.
#[derive(Debug)]
pub(crate) struct Retention {
    /// `None` for unlimited retention.
    retention_ms: Option<i64>,
    /// The latest time of a row that was put.
    newest: Variable,
    /// The last sequence number of a store with duplicates.
    sequence: Variable,
    /// The store's time when the last sweep began.
    swept_ms: Option<i64>,
    sweep: Option<Scan>,
    /// Puts since the task started.
    puts: u64,
    /// The number of puts from which the next sweep may begin.
    next_sweep_puts: u64,
}

impl Retention {
    pub(crate) fn new(store: &StoreDefinition, variables: &mut Variables) -> Retention {
        let retention_ms = match store.kind {
            StoreKind::KeyValue => None,
            StoreKind::Window { retention_ms, .. } | StoreKind::Session { retention_ms } => {
                Some(retention_ms.max(1))
            }
            StoreKind::Versioned { history_ms } => Some(history_ms.max(0).saturating_add(1)),
        };
        let newest = variables.named(&format!("{}/newest", store.name));
        let sequence = variables.named(&format!("{}/sequence", store.name));
        Retention {
            retention_ms,
            newest,
            sequence,
            swept_ms: None,
            sweep: None,
            puts: 0,
            next_sweep_puts: 0,
        }
    }

    pub(super) fn newest_ms(stores: &TaskStores, store: usize) -> Option<i64> {
        stores.variables.get(stores.retentions.get(store)?.newest)
    }

    /// The earliest time of a row that has not expired.
    pub(super) fn oldest_ms(stores: &TaskStores, store: usize) -> i64 {
        let retention_ms = stores.retentions.get(store).and_then(|store| store.retention_ms);
        let times = Retention::newest_ms(stores, store).zip(retention_ms);
        times.map_or(0, |(newest_ms, retention_ms)| (newest_ms - (retention_ms - 1)).max(0))
    }

    /// Counts from 1 and wraps as a Java `int` that is never negative.
    pub(super) fn next_sequence(stores: &mut TaskStores, store: usize) -> u32 {
        let Some(Retention { sequence, .. }) = stores.retentions.get(store) else { return 0 };
        let next = (stores.variables.get(*sequence).unwrap_or(0) + 1) & i64::from(i32::MAX);
        stores.variables.set(*sequence, Some(next));
        u32::try_from(next).unwrap_or_default()
    }

    /// Advances the store's time to a new row's non-negative time, and continues the sweep.
    #[inline]
    pub(super) fn after_put(
        stores: &mut TaskStores,
        store: usize,
        time_ms: i64,
    ) -> Result<(), ProcessError> {
        let Some(retention) = stores.retentions.get_mut(store) else { return Ok(()) };
        let newest_ms = stores.variables.raise(retention.newest, time_ms);
        match retention.is_sweep_due(newest_ms) {
            true => Retention::sweep(stores, store, newest_ms),
            false => Ok(()),
        }
    }

    fn sweep(stores: &mut TaskStores, store: usize, newest_ms: i64) -> Result<(), ProcessError> {
        let oldest_ms = Retention::oldest_ms(stores, store);
        let has_windows = stores.definition(store)?.kind.window_bytes() > 0;
        let all = || Scan::new(store, KeyRange::new(..)).in_short_pages();
        let mut sweep = match stores.retentions[store].sweep.take() {
            Some(sweep) => sweep,
            None if !has_windows => all(),
            None if stores.expire_cached(store, oldest_ms, newest_ms) => all().committed(),
            None => return Ok(()),
        };
        for _ in 0..SWEPT_ROWS_PER_PUT {
            let Some(row) = sweep.next(stores)? else {
                stores.finish_sweep(store);
                return Ok(());
            };
            let parts = KeyParts::of(stores.definition(store)?, &row.key);
            if parts.is_some_and(|parts| parts.time_ms < oldest_ms)
                || versioned::is_expired_deletion(stores, store, &row.key, oldest_ms)?
            {
                stores.put_raw(store, &row.key, None, newest_ms)?;
            } else {
                stores.record_swept(store, &row.key);
            }
        }
        if let Some(retention) = stores.retentions.get_mut(store) {
            retention.sweep = Some(sweep);
        }
        Ok(())
    }

    pub(crate) fn cancel_sweep(&mut self) {
        self.sweep = None;
    }

    /// Counts a put, and returns whether a sweep is running or half the retention has passed. A new
    /// task always starts one, since its predecessors may have been too short-lived to sweep.
    fn is_sweep_due(&mut self, newest_ms: i64) -> bool {
        self.puts += 1;
        if self.sweep.is_some() || self.puts < self.next_sweep_puts {
            return self.sweep.is_some();
        }
        let Some(retention_ms) = self.retention_ms else { return false };
        let interval_ms = (retention_ms / 2).max(MIN_SWEEP_INTERVAL_MS);
        if self.swept_ms.is_some_and(|swept_ms| newest_ms - swept_ms < interval_ms) {
            return false;
        }
        self.swept_ms = Some(newest_ms);
        self.next_sweep_puts =
            self.puts + (self.puts / TOMBSTONES_PER_PUT).min(MAX_PUTS_BETWEEN_SWEEPS);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Serde;

    #[test]
    fn tombstones_visited_by_sweeps_are_linear_in_puts() {
        let kind = StoreKind::Session { retention_ms: 10_000 };
        let store = StoreDefinition::new("s", kind, Serde::Long, Serde::Long);
        for puts in [2_000, 200_000] {
            let mut retention = Retention::new(&store, &mut Variables::default());
            // A sweep visits at most one tombstone for each earlier put.
            let visited: i64 = (0..puts).filter(|put| retention.is_sweep_due(put * 50)).sum();
            assert!((puts..6 * puts).contains(&visited), "{visited} for {puts} puts");
        }
    }
}
