//! Rows that can be retracted, or that count their matches. Each is a separate entry in storage.
//!
//! Within a group, the key of a row is its time if the join has a band, followed by a [`RowId`].

use std::mem;
use std::ops::{Bound, ControlFlow, RangeInclusive};

use sql_types::{Result, Timestamp};

use super::Budget;
use super::index::{Change, Rows, StoredRow, Visited};
use super::timed::{TimeBounds, TimedGroups};
use crate::encoding::{append_identity, read_integer, time_key, write_integer};
use crate::state::{Counted, Key, State, Table, Value};
use crate::{Direction, Progress, Row, Storage, StoreId};

/// The part of a stored key that tells the rows of a group apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RowId {
    /// Derived from the values, so that copies share an entry and a retraction finds it.
    Identity,
    /// A counter, so that a new row goes to the end of its group and needs no hashing.
    Sequence,
}

#[derive(Debug, Default)]
struct Entry {
    copies: Counted,
    matches: i64,
}

impl Entry {
    fn row(&self) -> StoredRow<'_> {
        StoredRow { values: &self.copies.row, count: self.copies.count, matches: self.matches }
    }
}

impl Value for Entry {
    fn is_empty(&self) -> bool {
        self.copies.is_empty()
    }

    fn encode(&self, bytes: &mut Vec<u8>) {
        write_integer(self.matches, bytes);
        self.copies.encode(bytes);
    }

    fn decode(bytes: &mut &[u8]) -> Result<Self> {
        let matches = read_integer(bytes)?;
        Ok(Self { copies: Counted::decode(bytes)?, matches })
    }

    fn heap_size(&self) -> usize {
        self.copies.heap_size()
    }
}

#[derive(Debug)]
pub(super) struct CountedRows {
    row_id: RowId,
    expires: bool,
    rows: TimedGroups<Entry>,
    /// Its only entry is the last [`RowId::Sequence`].
    sequence: Table<i64>,
    /// The key of the last added row within its group.
    row_key: Vec<u8>,
    /// The key of the row at which the last scan broke.
    suspended_at: Option<Key>,
}

impl CountedRows {
    pub(super) fn new(row_id: RowId, expires: bool, store: StoreId, tag: u8) -> Self {
        Self {
            row_id,
            expires,
            rows: TimedGroups::new(store, tag),
            sequence: Table::new(store, tag + 2),
            row_key: Vec::new(),
            suspended_at: None,
        }
    }
}

impl Rows for CountedRows {
    fn add(
        &mut self,
        group: &[u8],
        time: Option<Timestamp>,
        row: Row<'_>,
        storage: &mut dyn Storage,
    ) -> Result<Change> {
        self.row_key.clear();
        if let Some(time) = time {
            self.row_key.extend_from_slice(&time_key(time));
        }
        match self.row_id {
            RowId::Identity => append_identity(&mut self.row_key, row.values),
            RowId::Sequence => {
                let slot = self.sequence.slot(&[], storage)?;
                let number = self.sequence.get_mut(slot);
                *number += 1;
                self.row_key.extend_from_slice(&number.to_be_bytes());
            }
        }
        let slot = self.rows.groups.slot(group, storage)?;
        if self.expires
            && let Some(time) = time
            && self.rows.first_time(slot, storage)?.is_none_or(|first| time < first)
        {
            self.rows.timers.set(time, group);
        }
        self.rows.groups.update(slot, &self.row_key, storage, |stored| {
            let before = stored.copies.add(row.values, row.weight).max(0);
            let after = stored.copies.count.max(0);
            let matches = if after == 0 { mem::take(&mut stored.matches) } else { stored.matches };
            let presence = after.signum() - before.signum();
            Change { weight: after - before, presence, matches, is_stored: true }
        })
    }

    fn set_matches(&mut self, group: &[u8], matches: i64, storage: &mut dyn Storage) -> Result<()> {
        let slot = self.rows.groups.slot(group, storage)?;
        self.rows.groups.update(slot, &self.row_key, storage, |stored| stored.matches = matches)
    }

    fn scan(
        &mut self,
        group: &[u8],
        times: RangeInclusive<Timestamp>,
        resumes: bool,
        storage: &mut dyn Storage,
        visit: &mut dyn FnMut(StoredRow<'_>) -> Visited,
    ) -> Result<()> {
        let times = TimeBounds::new(&times);
        let suspended_at = self.suspended_at.take();
        let start = match &suspended_at {
            Some(key) if resumes => Bound::Excluded(&key[..]),
            _ => times.start(),
        };
        let groups = &mut self.rows.groups;
        let slot = groups.slot(group, storage)?;
        let _ = groups.scan(
            slot,
            (start, times.end()),
            Direction::Ascending,
            storage,
            &mut |entry| {
                if entry.value().copies.count <= 0 {
                    return Ok(ControlFlow::Continue(()));
                }
                let Visited { matches, flow } = visit(entry.value().row());
                if matches != entry.value().matches {
                    entry.value_mut().matches = matches;
                }
                if flow.is_break() {
                    self.suspended_at = Some(entry.key().into());
                }
                Ok(flow)
            },
        )?;
        Ok(())
    }

    fn expire(
        &mut self,
        horizon: Timestamp,
        budget: &mut Budget,
        storage: &mut dyn Storage,
        removed: &mut dyn FnMut(StoredRow<'_>) -> ControlFlow<()>,
    ) -> Result<Progress> {
        self.rows.expire(horizon, budget, storage, &mut |entry| removed(entry.row()))
    }

    fn states(&mut self) -> Vec<&mut dyn State> {
        vec![&mut self.rows.groups, &mut self.rows.timers, &mut self.sequence]
    }
}
