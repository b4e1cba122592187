//! What must be true of offsets, said with nothing but the log.

use std::collections::BTreeMap;

use crate::EndedTransaction;

/// What one batch says may be at several places behind each other.
const PLACES_PER_RECORD: i64 = 10;

/// What was written for a partition of a group.
#[derive(Debug, Clone, Copy)]
pub(super) enum Written {
    /// Within the transaction of a producer, if it has one.
    Offset(i64, Option<i64>),
    Tombstone,
}

/// A group and a partition.
pub(super) type Key = (usize, i32);

#[derive(Default)]
pub(super) struct Model {
    /// By place in the log.
    written: BTreeMap<i64, (Key, Written)>,
    markers: BTreeMap<i64, EndedTransaction>,
}

impl Model {
    /// Takes what is written at an offset of the log, the `nth` there.
    pub(super) fn write(&mut self, at: i64, nth: i64, key: Key, written: Written) {
        self.written.insert(at * PLACES_PER_RECORD + nth, (key, written));
    }

    pub(super) fn mark(&mut self, ended: EndedTransaction) {
        self.markers.insert(ended.marker_offset * PLACES_PER_RECORD, ended);
    }

    /// The log ends here now.
    pub(super) fn truncate(&mut self, end: i64) {
        self.written.split_off(&(end * PLACES_PER_RECORD));
        self.markers.split_off(&(end * PLACES_PER_RECORD));
    }

    /// The newest offset that counts.
    pub(super) fn offset(&self, key: Key) -> Option<i64> {
        let mut living = self.living(key);
        living.retain(|(place, _, producer)| {
            producer.is_none_or(|id| self.end_of(id, *place).is_some_and(|ended| ended.is_commit))
        });
        living.last().map(|(_, offset, _)| *offset)
    }

    /// Whether a transaction that runs has written an offset.
    pub(super) fn is_unstable(&self, key: Key) -> bool {
        let runs = |(place, _, producer): (i64, i64, Option<i64>)| {
            producer.is_some_and(|id| self.end_of(id, place).is_none())
        };
        self.living(key).into_iter().any(runs)
    }

    /// Whether this offset may be shown when so much of the log is committed.
    pub(super) fn may_show(&self, offset: i64, committed: i64) -> bool {
        let is_it = |written: &Written| matches!(written, Written::Offset(of, _) if *of == offset);
        let found = self.written.iter().find(|(_, (_, written))| is_it(written));
        let Some((place, (_, Written::Offset(_, producer)))) = found else { return false };
        let ends = producer.map(|id| self.end_of(id, *place));
        *place < committed * PLACES_PER_RECORD
            && ends.is_none_or(|e| e.is_some_and(|e| e.is_commit && e.marker_offset < committed))
    }

    /// The marker that ends what a producer has written at this place.
    fn end_of(&self, producer: i64, place: i64) -> Option<&EndedTransaction> {
        self.markers.range(place..).map(|(_, e)| e).find(|e| e.producer_id == producer)
    }

    /// What was written since the last tombstone, with place and producer.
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
