//! A group, with the row that the view has for it.
//!
//! A stored group is the row of its keys, followed by its [`Summary`]. Its results are not stored,
//! because the state determines them.

use std::mem;

use sql_types::{Datum, Result};

use super::calls::Calls;
use super::summary::Summary;
use crate::state::Value;
use crate::{Batch, encoding};

#[derive(Debug, Default)]
pub(super) struct Group {
    pub summary: Summary,
    pub status: Status,
    /// The keys, followed by the results if the group is [`Status::Shown`].
    row: Vec<Datum>,
    key_count: usize,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Status {
    /// The group does not exist.
    #[default]
    Absent,
    /// The group has been read from storage. Its results must be computed before it changes.
    Loaded,
    /// The view has no row for the group.
    Hidden,
    /// The view has the group's row.
    Shown,
}

impl Group {
    pub(super) fn new(keys: impl ExactSizeIterator<Item = Datum>, calls: &Calls) -> Self {
        let key_count = keys.len();
        let mut row = Vec::with_capacity(key_count + calls.all.len());
        row.extend(keys);
        Self { summary: Summary::new(calls), status: Status::Hidden, row, key_count }
    }

    pub(super) fn keys(&self) -> &[Datum] {
        &self.row[..self.key_count]
    }

    /// Returns whether the query has a row for the group. Without keys, it always does.
    pub(super) fn has_result(&self) -> bool {
        self.summary.rows > 0 || self.key_count == 0
    }

    /// Records the row that the view has for the group, and leaves `row` with other contents.
    pub(super) fn set_row(&mut self, row: Option<&mut Vec<Datum>>) {
        if let Some(row) = row {
            mem::swap(&mut self.row, row);
            self.status = Status::Shown;
        } else {
            self.row.truncate(self.key_count);
            self.status = Status::Hidden;
        }
    }

    /// Emits the change from the group's previous row to `row`, if there is one.
    pub(super) fn emit(&mut self, row: Option<&mut Vec<Datum>>, out: &mut Batch) {
        let previous = (self.status == Status::Shown).then_some(&self.row);
        if previous == row.as_deref() {
            return;
        }
        if let Some(previous) = previous {
            out.push_slice(previous, -1);
        }
        if let Some(row) = &row {
            out.push_slice(row, 1);
        }
        self.set_row(row);
    }
}

impl Value for Group {
    /// The group without keys is stored even without rows, to record that its row was emitted.
    fn is_empty(&self) -> bool {
        self.status == Status::Absent || (self.key_count > 0 && self.summary.is_empty())
    }

    fn encode(&self, bytes: &mut Vec<u8>) {
        encoding::write_row(self.keys(), bytes);
        self.summary.encode(bytes);
    }

    fn decode(bytes: &mut &[u8]) -> Result<Self> {
        let row = encoding::read_row(bytes)?.into_vec();
        let summary = Summary::decode(bytes)?;
        Ok(Self { summary, status: Status::Loaded, key_count: row.len(), row })
    }

    fn heap_size(&self) -> usize {
        encoding::row_size(&self.row) + self.summary.heap_size()
    }
}
