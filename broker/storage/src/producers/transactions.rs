//! The transactions in one partition: those that run, and those whose end is not known to be committed.

use std::collections::BTreeMap;

/// By the offset of their first record.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub(super) struct Transactions {
    /// Whose it is.
    running: BTreeMap<i64, i64>,
    /// The offset of its marker, which may still be truncated: the transaction runs again then.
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

    /// The first record that is not decided while everything before `high_watermark` is committed.
    pub(super) fn first_unstable(&self, high_watermark: i64) -> Option<i64> {
        let running = self.running.first_key_value().map(|(first, _)| *first);
        let mut ended = self.ended.iter().filter(|(_, marker)| **marker >= high_watermark);
        let ended = ended.next().map(|(first, _)| *first);
        running.into_iter().chain(ended).min()
    }

    /// Forgets the ends that are committed.
    pub(super) fn committed(&mut self, high_watermark: i64) {
        if !self.ended.is_empty() {
            self.ended.retain(|_, marker| *marker >= high_watermark);
        }
    }

    /// Where the first transaction begins that still runs when this one has ended.
    pub(super) fn first_running_without(&self, first_offset: i64) -> Option<i64> {
        self.running.keys().copied().find(|first| *first != first_offset)
    }

    /// Takes over what another state knows of ends before `end_offset`: one that was read back from a snapshot does not know them.
    pub(super) fn keep_ended(&mut self, known: &Self, end_offset: i64) {
        for (first, marker) in known.ended.iter().filter(|(_, marker)| **marker < end_offset) {
            self.ended.insert(*first, *marker);
        }
    }
}
