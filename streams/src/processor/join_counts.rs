//! Counts the records on the left side of a join that find no match.

use super::Context;
use std::collections::BTreeMap;
use xxhash_rust::xxh3::xxh3_64;

/// Maximum events of a stream-stream join that a task tracks until they match. Further misses are
/// not counted, because nothing could resolve them.
const MAX_AWAITED: usize = 100_000;

/// Committed counts of one join since the worker started.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize)]
#[non_exhaustive]
pub struct JoinCounts {
    /// Events or row updates on the left side.
    pub records: u64,
    /// Left events or rows that had no match on arrival, and left rows that lost their match.
    pub misses: u64,
    /// Misses that ended, because the match arrived or the left row was deleted.
    pub resolved: u64,
}

impl JoinCounts {
    /// Returns the number of misses that are not resolved.
    pub fn unmatched(&self) -> u64 {
        self.misses.saturating_sub(self.resolved)
    }
}

impl std::ops::AddAssign for JoinCounts {
    fn add_assign(&mut self, other: JoinCounts) {
        self.records += other.records;
        self.misses += other.misses;
        self.resolved += other.resolved;
    }
}

/// A task's counts for one join. Results never depend on them, so they are not stored.
#[derive(Debug, Default)]
pub(crate) struct JoinCounter {
    pub counts: JoinCounts,
    /// Number of unmatched events by timestamp and key hash.
    awaited: BTreeMap<(i64, u64), u64>,
}

impl JoinCounter {
    /// Counts an event that cannot match later.
    pub(crate) fn add_event(&mut self, is_matched: bool) {
        self.counts.records += 1;
        self.counts.misses += u64::from(!is_matched);
    }

    /// Counts an unmatched event that can match later, and forgets those before `oldest_ms`.
    pub(crate) fn await_match(&mut self, key: &[u8], time_ms: i64, oldest_ms: i64) {
        while let Some(first) = self.awaited.first_entry().filter(|first| first.key().0 < oldest_ms)
        {
            first.remove();
        }
        self.counts.records += 1;
        if self.awaited.len() < MAX_AWAITED {
            self.counts.misses += 1;
            *self.awaited.entry((time_ms, xxh3_64(key))).or_default() += 1;
        }
    }

    pub(crate) fn resolve(&mut self, key: &[u8], time_ms: i64) {
        self.counts.resolved += self.awaited.remove(&(time_ms, xxh3_64(key))).unwrap_or(0);
    }

    /// Counts a change in a join of tables. Each pair is (left row exists, right row exists).
    pub(crate) fn change_rows(&mut self, is_left: bool, before: (bool, bool), after: (bool, bool)) {
        let [was_missed, is_missed] = [before, after].map(|(left, right)| left && !right);
        self.counts.records += u64::from(is_left && after.0);
        self.counts.misses += u64::from(is_missed && !was_missed);
        self.counts.resolved += u64::from(was_missed && !is_missed);
    }
}

impl Context<'_> {
    /// Updates the counts of the join that the node belongs to.
    #[inline]
    pub(crate) fn count_join(&mut self, update: impl FnOnce(&mut JoinCounter)) {
        if let Some(join) = &mut self.join {
            update(join);
        }
    }
}
