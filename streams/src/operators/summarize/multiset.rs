//! A sorted multiset with one member row per distinct entry, which holds its number of copies.

use super::cursor::{Cursor, Direction, REFILL_ENTRIES, Seek};
use super::selection::Selection;
use super::transaction::{Members, Transaction};
use crate::ProcessError;
use crate::state::Scan;
use crate::store::KeyRange;
use bytes::{Buf, Bytes};
use protocol::{DecodeError, Decoder, EncodeError, Encoder};
use std::ops::Bound;

pub(super) fn never_added() -> ProcessError {
    ProcessError::Record(
        "the previous row was never added to its group, so the aggregates do not cover the whole table: reset the app to rebuild them".to_owned(),
    )
}

pub(super) struct Multiset {
    members: Members,
    pub len: i64,
    pub distinct: i64,
    cursors: Vec<Cursor>,
}

impl Multiset {
    pub(super) fn new(members: Members, cursors: usize) -> Multiset {
        Multiset { members, len: 0, distinct: 0, cursors: vec![Cursor::default(); cursors] }
    }

    /// Adds `copies` of `entry`, or removes them if that is negative.
    pub(super) fn add(
        &mut self,
        rows: &mut Transaction<'_>,
        entry: &Bytes,
        copies: i64,
    ) -> Result<(), ProcessError> {
        let key = self.members.key(entry);
        let old = rows.get(&key)?.map_or(Ok(0), |row| read_copies(rows, row))?;
        let new = old + copies;
        if new < 0 {
            return Err(never_added());
        }
        rows.put(key, (new > 0).then(|| Bytes::copy_from_slice(&new.to_be_bytes())))?;
        self.cursors.iter_mut().for_each(|cursor| cursor.add(entry, copies, self.len));
        self.len += copies;
        self.distinct += new.signum() - old.signum();
        Ok(())
    }

    pub(super) fn merge(
        &mut self,
        rows: &mut Transaction<'_>,
        other: &Multiset,
    ) -> Result<(), ProcessError> {
        let mut scan = rows.scan(other.members.range());
        while let Some((entry, copies)) = next(rows, &mut scan)? {
            self.add(rows, &entry, copies)?;
        }
        Ok(())
    }

    /// Moves a cursor to `rank`, which must exist, and returns the entry there.
    pub(super) fn at(
        &mut self,
        rows: &mut Transaction<'_>,
        cursor: usize,
        rank: i64,
    ) -> Result<Bytes, ProcessError> {
        let cursor = &mut self.cursors[cursor];
        while let Some(seek) = cursor.seek(rank) {
            let (edge, direction) = match seek {
                Seek::Found(entry) => return Ok(entry),
                Seek::Beyond(edge, direction) => {
                    (Bound::Excluded(self.members.key(&edge)), direction)
                }
            };
            let mut scan = rows.scan(match direction {
                Direction::Ascending => KeyRange { low: edge, ..self.members.range() },
                Direction::Descending => {
                    KeyRange { high: edge, ..self.members.range() }.descending()
                }
            });
            let entries = std::iter::from_fn(|| next(rows, &mut scan).transpose());
            let entries: Vec<_> = entries.take(REFILL_ENTRIES).collect::<Result<_, _>>()?;
            if entries.is_empty() {
                break;
            }
            cursor.extend(direction, entries);
        }
        Err(rows.corrupt("values of a group are missing"))
    }

    /// Returns the selected entries of a multiset that is not empty.
    pub(super) fn select(
        &mut self,
        rows: &mut Transaction<'_>,
        cursor: usize,
        selection: Selection,
    ) -> Result<Vec<Bytes>, ProcessError> {
        let rank = if selection == Selection::Last { self.len - 1 } else { 0 };
        let first = self.at(rows, cursor, rank)?;
        if selection.limit() == 1 {
            return Ok(vec![first]);
        }
        // Starting at the cursor skips the tombstones of lower entries.
        let low = Bound::Included(self.members.key(&first));
        let mut scan = rows.scan(KeyRange { low, ..self.members.range() });
        let mut selected = Vec::new();
        while selected.len() < selection.limit()
            && let Some((entry, copies)) = next(rows, &mut scan)?
        {
            selection.offer(&mut selected, &entry, copies as usize);
        }
        Ok(selected)
    }

    pub(super) fn encode(&self, out: &mut Encoder) -> Result<(), EncodeError> {
        out.varlong(self.len);
        out.varlong(self.distinct);
        self.cursors.iter().try_for_each(|cursor| cursor.encode(out))
    }

    pub(super) fn restore(&mut self, input: &mut Decoder) -> Result<(), DecodeError> {
        self.len = input.varlong()?;
        self.distinct = input.varlong()?;
        for cursor in &mut self.cursors {
            *cursor = Cursor::decode(input)?;
        }
        Ok(())
    }
}

fn next(rows: &mut Transaction<'_>, scan: &mut Scan) -> Result<Option<(Bytes, i64)>, ProcessError> {
    let Some(row) = rows.next(scan)? else { return Ok(None) };
    Ok(Some((Members::suffix(&row.key), read_copies(rows, row.value)?)))
}

fn read_copies(rows: &Transaction<'_>, mut row: Bytes) -> Result<i64, ProcessError> {
    row.try_get_i64().map_err(|error| rows.corrupt(error))
}
