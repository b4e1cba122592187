//! A partition's open transactions, and those whose marker may be uncommitted.

use std::collections::BTreeMap;

/// Transactions keyed by first offset.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub(super) struct Transactions {
    /// Producer id of each open transaction.
    running: BTreeMap<i64, i64>,
    /// Marker offset of each ended transaction. Truncating the marker reopens it.
    ended: BTreeMap<i64, i64>,
}

impl Transactions {
    pub(super) fn begin(&mut self, first_offset: i64, producer_id: i64) {
        self.running.insert(first_offset, producer_id);
    }

    pub(super) fn end(&mut self, first_offset: i64, marker_offset: i64) {
        self.running.remove(&first_offset);
        self.ended.insert(first_offset, marker_offset);
    }

    /// Returns the first unstable offset for the given `high_watermark`.
    pub(super) fn first_unstable(&self, high_watermark: i64) -> Option<i64> {
        let running = self.running.first_key_value().map(|(first, _)| *first);
        let mut ended = self.ended.iter().filter(|(_, marker)| **marker >= high_watermark);
        let ended = ended.next().map(|(first, _)| *first);
        running.into_iter().chain(ended).min()
    }

    /// Drops transactions whose marker is committed.
    pub(super) fn committed(&mut self, high_watermark: i64) {
        if !self.ended.is_empty() {
            self.ended.retain(|_, marker| *marker >= high_watermark);
        }
    }

    /// Returns the first offset of the earliest other open transaction.
    pub(super) fn first_running_without(&self, first_offset: i64) -> Option<i64> {
        self.running.keys().copied().find(|first| *first != first_offset)
    }

    /// Copies transactions that ended before `end_offset` from `known`. Snapshots omit them.
    pub(super) fn restore_ended(&mut self, known: &Self, end_offset: i64) {
        for (first, marker) in known.ended.iter().filter(|(_, marker)| **marker < end_offset) {
            self.ended.insert(*first, *marker);
        }
    }
}
