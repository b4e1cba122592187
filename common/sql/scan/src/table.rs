//! The current row of each key of a table.

use std::mem;

use foldhash::fast::RandomState;
use indexmap::IndexMap;
use sql::changes::Stamp;
use sql_codec::Record;
use sql_types::{Datum, Order, key};

/// The deleted keys that an empty table may keep, so that freeing them has a constant cost per key.
const MAX_DELETED: usize = 1024;

/// A row as a table keeps it.
pub(crate) trait Stored {
    fn heap_size(&self) -> usize;
}

impl Stored for Box<[Datum]> {
    fn heap_size(&self) -> usize {
        size_of_val::<[Datum]>(self) + self.iter().map(Datum::heap_size).sum::<usize>()
    }
}

/// Rows by their encoded keys, in the order in which the keys first appeared.
#[derive(Debug)]
pub(crate) struct Table<R> {
    entries: IndexMap<Box<[u8]>, Entry<R>, RandomState>,
    heap_bytes: usize,
    rows: usize,
    /// Whether all changes so far come from the only partition, and are therefore in order.
    is_ordered: bool,
}

/// A deleted key keeps its entry, so that an older row from another partition does not return.
#[derive(Debug)]
struct Entry<R> {
    row: Option<R>,
    highest: Option<Stamp>,
}

impl<R> Default for Table<R> {
    fn default() -> Self {
        Self { entries: IndexMap::default(), heap_bytes: 0, rows: 0, is_ordered: false }
    }
}

impl<R: Stored> Table<R> {
    /// An entry also has its hash and a slot in the hash table.
    const ENTRY_BYTES: usize = size_of::<(Box<[u8]>, Entry<R>)>() + 2 * size_of::<usize>();

    pub(crate) fn set_partitions(&mut self, count: i32) {
        self.is_ordered = count == 1;
    }

    /// Replaces or deletes a row. Returns the old and the new row, unless the change is outdated.
    pub(crate) fn apply(
        &mut self,
        key: &[u8],
        stamp: Option<Stamp>,
        row: Option<R>,
    ) -> Option<(Option<R>, Option<&R>)> {
        self.is_ordered &= stamp.is_none_or(|stamp| stamp.partition == 0);
        if self.is_ordered {
            self.forget_deleted();
        }
        let index = self.entries.get_index_of(key).unwrap_or_else(|| {
            self.heap_bytes += key.len();
            self.entries.insert_full(key.into(), Entry { row: None, highest: None }).0
        });
        let entry = &mut self.entries[index];
        if Stamp::is_outdated(stamp, entry.highest) {
            return None;
        }
        entry.highest = entry.highest.max(stamp);
        self.heap_bytes += row.as_ref().map_or(0, R::heap_size);
        self.rows += usize::from(row.is_some());
        let old = mem::replace(&mut entry.row, row);
        self.rows -= usize::from(old.is_some());
        self.heap_bytes -= old.as_ref().map_or(0, R::heap_size);
        Some((old, entry.row.as_ref()))
    }

    /// Frees the deleted keys once they outnumber the rows.
    #[inline]
    fn forget_deleted(&mut self) {
        if self.entries.len() > 2 * self.rows + MAX_DELETED {
            self.entries.retain(|key, entry| {
                self.heap_bytes -= if entry.row.is_some() { 0 } else { key.len() };
                entry.row.is_some()
            });
            self.entries.shrink_to_fit();
        }
    }

    pub(crate) fn get(&self, key: &[u8]) -> Option<&R> {
        self.entries.get(key)?.row.as_ref()
    }

    pub(crate) fn rows(&self) -> impl Iterator<Item = &R> {
        self.entries.values().filter_map(|entry| entry.row.as_ref())
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.heap_bytes + self.entries.capacity() * Self::ENTRY_BYTES
    }
}

pub(crate) fn stamp(record: &Record<'_>) -> Option<Stamp> {
    let time = record.timestamp_ms.saturating_mul(1000);
    (time >= 0).then_some(Stamp { time, partition: record.partition.into() })
}

/// Appends bytes that are equal for equal values.
pub(crate) fn encode_key(values: &[Datum], out: &mut Vec<u8>) {
    for value in values {
        key::encode(value, Order::ASCENDING, out);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn memory_of_one_partition_does_not_grow_with_deleted_keys() {
        let mut table = Table::<Box<[Datum]>>::default();
        table.set_partitions(1);
        table.apply(b"kept", None, Some([Datum::Int4(1)].into()));
        for key in (0..100_000_u32).map(u32::to_be_bytes) {
            table.apply(&key, None, Some([Datum::Null].into()));
            table.apply(&key, None, None);
            assert!(table.memory_bytes() < 1 << 20);
        }
        assert_eq!(table.rows().count(), 1);
    }
}
