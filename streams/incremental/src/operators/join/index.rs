//! The stored rows of one input of a hash join.
//!
//! Rows are grouped by the join key. Within a group, the key of a row is its time if the join has a
//! band, followed by a [`RowId`]. The matches of a row are thus a range of one group.

use std::mem;
use std::ops::{Bound, ControlFlow, RangeInclusive};

use sql_types::{Datum, Result, Timestamp};

use super::band::Band;
use super::{Budget, Side};
use crate::encoding::{append_identity, read_integer, split_time, time_key, write_integer};
use crate::operator::Context;
use crate::state::{ALL, Counted, Groups, Key, Slot, State, Table, Timers, Value};
use crate::{Direction, Progress, Row, Storage, StoreId};

/// The number of tags that an index uses in the join's store.
const TAGS: u8 = 3;

/// The properties of an input that the plan decides.
#[derive(Clone, Debug)]
pub(super) struct Layout {
    pub side: Side,
    pub keys: Vec<usize>,
    /// The keys in which a null matches nothing.
    pub strict_keys: Vec<usize>,
    pub is_append_only: bool,
    pub row_id: RowId,
    pub band: Option<Band>,
}

/// The part of a stored key that tells the rows of a group apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RowId {
    /// Derived from the values, so that copies share an entry and a retraction finds it.
    Identity,
    /// A counter, so that a new row goes to the end of its group and needs no hashing.
    Sequence,
}

#[derive(Debug, Default)]
pub(super) struct StoredRow {
    pub copies: Counted,
    /// The number of matching entries of the other side, if the join tracks this one. If the other
    /// side is append-only, it only tells whether there are any.
    pub matches: i64,
}

impl Value for StoredRow {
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

/// The effect of an input row on an index.
#[derive(Clone, Copy, Debug)]
pub(super) struct Change {
    /// The row's weight, without retractions of copies that are absent.
    pub weight: i64,
    /// 1 if the first copy was added, −1 if the last one was removed, and otherwise 0.
    pub presence: i64,
    /// The row's [`StoredRow::matches`], which is 0 for a new row.
    pub matches: i64,
    pub is_stored: bool,
}

/// The result of visiting a row.
#[derive(Clone, Copy, Debug)]
pub(super) struct Visited {
    /// The row's new [`StoredRow::matches`].
    pub matches: i64,
    pub flow: ControlFlow<()>,
}

#[derive(Debug)]
pub(super) struct Index {
    pub layout: Layout,
    rows: Groups<StoredRow>,
    /// If rows expire, each group has a timer at or before the time of its first row.
    timers: Timers,
    /// Its only entry is the last [`RowId::Sequence`].
    sequence: Table<i64>,
    /// The key of the last added row within its group.
    row_key: Vec<u8>,
    /// The group that is expiring, and the key before which its rows have yet to be removed.
    expiring: Option<(Key, Key)>,
}

impl Index {
    pub(super) fn new(layout: Layout, store: StoreId) -> Self {
        let tag = match layout.side {
            Side::Left => 0,
            Side::Right => TAGS,
        };
        Self {
            layout,
            rows: Groups::new(store, tag),
            timers: Timers::new(store, tag + 1),
            sequence: Table::new(store, tag + 2),
            row_key: Vec::new(),
            expiring: None,
        }
    }

    pub(super) fn states(&mut self) -> [&mut dyn State; TAGS as usize] {
        [&mut self.rows, &mut self.timers, &mut self.sequence]
    }

    /// Applies an input row, unless nothing can read it later.
    pub(super) fn add(
        &mut self,
        group: &[u8],
        row: Row<'_>,
        cx: &mut Context<'_>,
    ) -> Result<Change> {
        self.row_key.clear();
        let mut expiry = None;
        if let Some(band) = self.layout.band {
            let time = row.values[band.column].as_timestamp()?;
            if self.layout.is_append_only && Some(time) < band.first_reachable(cx) {
                return Ok(Change {
                    weight: row.weight,
                    presence: 1,
                    matches: 0,
                    is_stored: false,
                });
            }
            self.row_key.extend_from_slice(&time_key(time));
            expiry = band.expires().then_some(time);
        }
        match self.layout.row_id {
            RowId::Identity => append_identity(&mut self.row_key, row.values),
            RowId::Sequence => {
                let slot = self.sequence.slot(&[], cx.storage)?;
                let number = self.sequence.get_mut(slot);
                *number += 1;
                self.row_key.extend_from_slice(&number.to_be_bytes());
            }
        }
        let slot = self.rows.slot(group, cx.storage)?;
        if let Some(time) = expiry
            && self.first_time(slot, cx.storage)?.is_none_or(|first| time < first)
        {
            self.timers.set(time, group);
        }
        self.rows.update(slot, &self.row_key, cx.storage, |stored| {
            let before = stored.copies.add(row.values, row.weight).max(0);
            let after = stored.copies.count.max(0);
            let matches = if after == 0 { mem::take(&mut stored.matches) } else { stored.matches };
            let presence = after.signum() - before.signum();
            Change { weight: after - before, presence, matches, is_stored: true }
        })
    }

    /// Sets the number of matches of the last added row.
    pub(super) fn set_matches(
        &mut self,
        group: &[u8],
        matches: i64,
        storage: &mut dyn Storage,
    ) -> Result<()> {
        let slot = self.rows.slot(group, storage)?;
        self.rows.update(slot, &self.row_key, storage, |stored| stored.matches = matches)
    }

    /// Returns the times of the other side's rows that `row` can match.
    #[inline]
    pub(super) fn matching_times(&self, row: &[Datum]) -> Result<RangeInclusive<Timestamp>> {
        match self.layout.band {
            Some(band) => Ok(band.range(row[band.column].as_timestamp()?)),
            None => Ok(Timestamp::NEG_INFINITY..=Timestamp::INFINITY),
        }
    }

    /// Visits the rows of a group that are within `times`, and follow the key `after` if given.
    pub(super) fn scan(
        &mut self,
        group: &[u8],
        times: RangeInclusive<Timestamp>,
        after: Option<&[u8]>,
        storage: &mut dyn Storage,
        mut visit: impl FnMut(&[u8], &StoredRow) -> Visited,
    ) -> Result<()> {
        let (first, last) = times.into_inner();
        let first_key = time_key(first);
        let start = match after {
            Some(key) => Bound::Excluded(key),
            None if first == Timestamp::NEG_INFINITY => Bound::Unbounded,
            None => Bound::Included(&first_key[..]),
        };
        let end_key = last.0.checked_add(1).map(|end| time_key(Timestamp(end)));
        let end = end_key.as_ref().map_or(Bound::Unbounded, |key| Bound::Excluded(&key[..]));
        let slot = self.rows.slot(group, storage)?;
        let _ =
            self.rows.scan(slot, (start, end), Direction::Ascending, storage, &mut |entry| {
                if entry.value().copies.count <= 0 {
                    return Ok(ControlFlow::Continue(()));
                }
                let Visited { matches, flow } = visit(entry.key(), entry.value());
                if matches != entry.value().matches {
                    entry.value_mut().matches = matches;
                }
                Ok(flow)
            })?;
        Ok(())
    }

    /// Removes the rows before the band's horizon, and passes them to `removed` until it breaks.
    pub(super) fn expire(
        &mut self,
        budget: &mut Budget,
        cx: &mut Context<'_>,
        removed: &mut dyn FnMut(StoredRow) -> ControlFlow<()>,
    ) -> Result<Progress> {
        let horizon = self.layout.band.and_then(|band| band.horizon(cx));
        let Some(horizon) = horizon else { return Ok(Progress::Done) };
        while budget.spend() {
            if self.expiring.is_none() {
                let timer = self.timers.pop_before(horizon, cx.storage)?;
                self.expiring = timer.map(|(_, group)| (group, Key::from(&time_key(horizon)[..])));
            }
            let Some((group, end)) = self.expiring.take() else { return Ok(Progress::Done) };
            let slot = self.rows.slot(&group, cx.storage)?;
            let bounds = (Bound::Unbounded, Bound::Excluded(&end[..]));
            let mut stopped_at = None;
            // In descending order, a removal shifts only the rows that stay.
            let _ =
                self.rows.scan(slot, bounds, Direction::Descending, cx.storage, &mut |entry| {
                    if removed(mem::take(entry.value_mut())).is_continue() && budget.spend() {
                        return Ok(ControlFlow::Continue(()));
                    }
                    stopped_at = Some(Key::from(entry.key()));
                    Ok(ControlFlow::Break(()))
                })?;
            if let Some(end) = stopped_at {
                self.expiring = Some((group, end));
                break;
            }
            if let Some(time) = self.first_time(slot, cx.storage)? {
                self.timers.set(time, &group);
            }
        }
        Ok(Progress::More)
    }

    fn first_time(&mut self, slot: Slot, storage: &mut dyn Storage) -> Result<Option<Timestamp>> {
        let mut first = None;
        let _ = self.rows.scan(slot, ALL, Direction::Ascending, storage, &mut |entry| {
            first = Some(split_time(entry.key())?.0);
            Ok(ControlFlow::Break(()))
        })?;
        Ok(first)
    }
}
