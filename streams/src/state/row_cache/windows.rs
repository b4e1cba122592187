//! An index of window and session rows by record key.

use super::layout::Parts;
use crate::state::HashMap;
use std::collections::BTreeSet;
use std::collections::hash_map::Entry;

/// Approximate memory per indexed row.
pub(super) const ENTRY_BYTES: usize = 64;

/// The two halves of a row's suffix, and the row's index.
type Position = (u64, u64, u32);

fn position(row: Parts, index: u32) -> Position {
    (row.time_ms(), row.suffix as u64, index)
}

#[derive(Debug)]
enum Group {
    /// In a join, most keys have one row.
    One(Position),
    Many(BTreeSet<Position>),
}

/// Rows by the hash of their record key. Callers filter out collisions.
#[derive(Debug, Default)]
pub(super) struct WindowIndex(HashMap<u64, Group>);

impl WindowIndex {
    pub(super) fn insert(&mut self, row: Parts, index: u32) {
        let new = position(row, index);
        let extend = |group: &mut Group| match group {
            Group::One(first) => *group = Group::Many([*first, new].into()),
            Group::Many(rows) => _ = rows.insert(new),
        };
        self.0.entry(row.key_hash).and_modify(extend).or_insert(Group::One(new));
    }

    /// Removes a row that is in the index.
    pub(super) fn remove(&mut self, row: Parts, index: u32) {
        let Entry::Occupied(mut group) = self.0.entry(row.key_hash) else { return };
        match group.get_mut() {
            Group::Many(rows) if rows.len() > 1 => _ = rows.remove(&position(row, index)),
            _ => _ = group.remove(),
        }
    }

    /// Applies an order-preserving change of the indexes. `None` removes a row.
    pub(super) fn renumber(&mut self, indexes: &[Option<u32>]) {
        let renumber = |&(time, rest, old): &Position| Some((time, rest, indexes[old as usize]?));
        self.0.retain(|_, group| match group {
            Group::One(row) => renumber(row).map(|new| *row = new).is_some(),
            Group::Many(rows) => {
                *rows = rows.iter().filter_map(renumber).collect();
                !rows.is_empty()
            }
        });
        self.0.shrink_to(2 * self.0.len());
    }

    /// Returns a key's rows between two inclusive bounds, and possibly one outside them.
    pub(super) fn range(&self, low: Parts, high: Parts) -> impl DoubleEndedIterator<Item = u32> {
        let (one, many) = match self.0.get(&low.key_hash) {
            None => (None, Default::default()),
            Some(Group::One(row)) => (Some(row), Default::default()),
            Some(Group::Many(rows)) => {
                (None, rows.range(position(low, 0)..=position(high, u32::MAX)))
            }
        };
        one.into_iter().chain(many).map(|(_, _, index)| *index)
    }
}
