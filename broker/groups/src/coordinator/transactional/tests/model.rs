//! A reference model of committed offsets, derived only from the log.

use std::collections::BTreeMap;

use crate::EndedTransaction;

/// One batch may occupy several consecutive positions.
const PLACES_PER_RECORD: i64 = 10;

/// A write for one group and partition.
#[derive(Debug, Clone, Copy)]
pub(super) enum Written {
    /// An offset, with the producer id if transactional.
    Offset(i64, Option<i64>),
    Tombstone,
}

/// A group and a partition.
pub(super) type Key = (usize, i32);

#[derive(Default)]
pub(super) struct Model {
    /// Writes by log position.
    written: BTreeMap<i64, (Key, Written)>,
    markers: BTreeMap<i64, EndedTransaction>,
}

impl Model {
    /// Records the `nth` write at log offset `at`.
    pub(super) fn write(&mut self, at: i64, nth: i64, key: Key, written: Written) {
        self.written.insert(at * PLACES_PER_RECORD + nth, (key, written));
    }

    pub(super) fn mark(&mut self, ended: EndedTransaction) {
        self.markers.insert(ended.marker_offset * PLACES_PER_RECORD, ended);
    }

    pub(super) fn truncate(&mut self, end: i64) {
        self.written.split_off(&(end * PLACES_PER_RECORD));
        self.markers.split_off(&(end * PLACES_PER_RECORD));
    }

    /// Returns the latest effective offset.
    pub(super) fn offset(&self, key: Key) -> Option<i64> {
        let mut living = self.living(key);
        living.retain(|(place, _, producer)| {
            producer.is_none_or(|id| self.end_of(id, *place).is_some_and(|ended| ended.is_commit))
        });
        living.last().map(|(_, offset, _)| *offset)
    }

    /// Returns whether an open transaction has a pending offset.
    pub(super) fn is_unstable(&self, key: Key) -> bool {
        let runs = |(place, _, producer): (i64, i64, Option<i64>)| {
            producer.is_some_and(|id| self.end_of(id, place).is_none())
        };
        self.living(key).into_iter().any(runs)
    }

    /// Returns whether `offset` may be visible at high watermark `committed`.
    pub(super) fn may_expose(&self, offset: i64, committed: i64) -> bool {
        let is_it = |written: &Written| matches!(written, Written::Offset(of, _) if *of == offset);
        let found = self.written.iter().find(|(_, (_, written))| is_it(written));
        let Some((place, (_, Written::Offset(_, producer)))) = found else { return false };
        let ends = producer.map(|id| self.end_of(id, *place));
        *place < committed * PLACES_PER_RECORD
            && ends.is_none_or(|e| e.is_some_and(|e| e.is_commit && e.marker_offset < committed))
    }

    /// Returns the marker that ends the producer's transaction at `place`.
    fn end_of(&self, producer: i64, place: i64) -> Option<&EndedTransaction> {
        self.markers.range(place..).map(|(_, e)| e).find(|e| e.producer_id == producer)
    }

    /// Returns the writes since the last tombstone, with position and producer.
    fn living(&self, key: Key) -> Vec<(i64, i64, Option<i64>)> {
        let mut living = Vec::new();
        for (place, (_, written)) in self.written.iter().filter(|(_, (of, _))| *of == key) {
            match written {
                Written::Offset(offset, producer) => living.push((*place, *offset, *producer)),
                Written::Tombstone => living.clear(),
            }
        }
        living
    }
}
