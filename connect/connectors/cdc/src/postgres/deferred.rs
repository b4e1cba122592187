//! Orders a transaction's changes so that no two rows share a deferrable key.
//!
//! `UPDATE t SET id = id + 1` moves row 1 to key 2 before row 2 has left it. In log order, the
//! delete of key 2 would remove the wrong row from every consumer. A row that takes a key is
//! therefore held, with its later updates, until the commit. If it leaves the key before then, it
//! produces no record there, because the key may still belong to a row that the log never shows.
//!
//! Nothing is stored. After a restart, the server resends the transaction, and the same changes
//! are released in the same order.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet, HashSet, VecDeque};
use std::sync::Arc;

use bytes::Bytes;
use ring::digest::{Context, SHA256};

use super::pgoutput::{Datum, Relation};
use crate::output::{Change, Part};
use crate::table::Table;

/// Beyond this size, the oldest rows are released early. Changing it, or the estimates below,
/// shifts the positions within such a transaction.
pub(super) const MAX_HELD_BYTES: usize = 128 << 20;
const CHANGE_OVERHEAD: usize = 384;
const VALUE_OVERHEAD: usize = 48;

/// A table's id and a digest of a row's replica identity. Rows that have the same are
/// interchangeable.
type RowId = (u32, [u8; 32]);

/// A change and its place in the log.
#[derive(Clone, Debug)]
pub(super) struct LoggedChange {
    pub(super) table: Arc<Table>,
    pub(super) change: Change,
    pub(super) part: Part,
    pub(super) lsn: u64,
}

/// The identities of a row before and after a change, and the size of the change.
#[derive(Debug)]
pub(super) struct RowVersions {
    old: RowId,
    new: RowId,
    bytes: usize,
}

impl RowVersions {
    /// Also copies the values, so that a held row does not keep a network buffer alive. A tuple
    /// that the server did not send is empty.
    pub(super) fn detach(relation: &Relation, old: &mut [Datum], new: &mut [Datum]) -> RowVersions {
        let mut bytes = CHANGE_OVERHEAD + (old.len() + new.len()) * VALUE_OVERHEAD;
        for datum in old.iter_mut().chain(new.iter_mut()) {
            if let Datum::Text(text) = datum {
                *text = Bytes::copy_from_slice(text);
                bytes += text.len();
            }
        }
        RowVersions { old: identify(relation, old, new), new: identify(relation, new, old), bytes }
    }
}

/// Identifies `tuple`. The values that it lacks are the same as in `other`.
fn identify(relation: &Relation, tuple: &[Datum], other: &[Datum]) -> RowId {
    let mut digest = Context::new(&SHA256);
    for (index, _) in relation.columns.iter().enumerate().filter(|(_, column)| column.is_identity) {
        match tuple.get(index).filter(|datum| **datum != Datum::Unchanged).or(other.get(index)) {
            Some(Datum::Text(text)) => {
                digest.update(&text.len().to_be_bytes());
                digest.update(text);
            }
            _ => digest.update(&usize::MAX.to_be_bytes()),
        }
    }
    let mut id = [0; 32];
    id.copy_from_slice(digest.finish().as_ref());
    (relation.id, id)
}

#[derive(Debug)]
struct HeldRow {
    id: RowId,
    bytes: usize,
    changes: Vec<LoggedChange>,
}

/// The rows that took a deferrable key in the current transaction.
#[derive(Debug, Default)]
pub(super) struct DeferredRows {
    /// Keyed by a number that rises with each change.
    rows: BTreeMap<u64, HeldRow>,
    by_id: BTreeSet<(RowId, u64)>,
    next_number: u64,
    bytes: usize,
    released: VecDeque<LoggedChange>,
    overflowed_tables: HashSet<u32>,
}

impl DeferredRows {
    /// Takes a change, and returns the part of it to send now.
    pub(super) fn add(
        &mut self,
        logged: LoggedChange,
        versions: &RowVersions,
    ) -> Option<LoggedChange> {
        if matches!(logged.change, Change::Insert(_)) {
            self.hold(None, logged, versions);
            return None;
        }
        let held = self.find(versions.old).and_then(|number| self.remove(number));
        match &logged.change {
            Change::Update { before: Some(before), after, .. }
                if !logged.table.has_same_key(before, after) =>
            {
                let delete =
                    held.is_none().then(|| LoggedChange { part: Part::OldKey, ..logged.clone() });
                self.hold(None, LoggedChange { part: Part::NewKey, ..logged }, versions);
                delete
            }
            Change::Update { .. } if held.is_some() => {
                self.hold(held, logged, versions);
                None
            }
            _ => held.is_none().then_some(logged),
        }
    }

    /// Releases the oldest rows until the rest fit in `max_bytes`.
    pub(super) fn shrink_to(&mut self, max_bytes: usize) {
        while self.bytes > max_bytes
            && let Some((&number, row)) = self.rows.first_key_value()
        {
            self.overflowed_tables.insert(row.id.0);
            self.release(number);
        }
    }

    /// Returns whether rows of the table were released early, so a later change may overwrite one.
    pub(super) fn has_overflowed(&self, table: u32) -> bool {
        self.overflowed_tables.contains(&table)
    }

    /// Releases the rows of a table that is altered or truncated. The server allows neither while
    /// a uniqueness check is pending.
    pub(super) fn release_table(&mut self, table: u32) {
        let rows = self.by_id.range(((table, [0; 32]), 0)..).take_while(|(id, _)| id.0 == table);
        let numbers: BTreeSet<u64> = rows.map(|(_, number)| *number).collect();
        numbers.into_iter().for_each(|number| self.release(number));
    }

    /// Releases all rows, because the transaction has ended.
    pub(super) fn commit(&mut self) {
        self.shrink_to(0);
        self.overflowed_tables.clear();
    }

    pub(super) fn next_released(&mut self) -> Option<LoggedChange> {
        self.released.pop_front()
    }

    fn hold(&mut self, earlier: Option<HeldRow>, logged: LoggedChange, versions: &RowVersions) {
        let mut row = earlier.unwrap_or_else(|| HeldRow {
            id: versions.new,
            bytes: 0,
            changes: Vec::with_capacity(1),
        });
        row.id = versions.new;
        row.bytes += versions.bytes;
        row.changes.push(logged);
        self.bytes += row.bytes;
        self.by_id.insert((row.id, self.next_number));
        self.rows.insert(self.next_number, row);
        self.next_number += 1;
    }

    fn find(&self, id: RowId) -> Option<u64> {
        self.by_id.range((id, 0)..=(id, u64::MAX)).next().map(|(_, number)| *number)
    }

    fn remove(&mut self, number: u64) -> Option<HeldRow> {
        let row = self.rows.remove(&number)?;
        self.by_id.remove(&(row.id, number));
        self.bytes -= row.bytes;
        Some(row)
    }

    fn release(&mut self, number: u64) {
        if let Some(row) = self.remove(number) {
            self.released.extend(row.changes);
        }
    }
}
