//! The stored rows of one input of a hash join.
//!
//! Rows are grouped by the join key, and ordered by their time if the join has a band. The matches
//! of a row are thus a range of one group.

use std::fmt::Debug;
use std::ops::{ControlFlow, RangeInclusive};

use sql_types::{Datum, Result, Timestamp};

use super::appended::AppendedRows;
use super::band::Band;
use super::counted::{CountedRows, RowId};
use super::{Budget, Side};
use crate::operator::Context;
use crate::state::State;
use crate::{Progress, Row, Storage, StoreId};

/// The number of tags that an index may use in the join's store.
const TAGS: u8 = 4;

/// The properties of an input that the plan decides.
#[derive(Clone, Debug)]
pub(super) struct Layout {
    pub side: Side,
    pub keys: Vec<usize>,
    /// The keys in which a null matches nothing.
    pub strict_keys: Vec<usize>,
    pub is_append_only: bool,
    pub format: Format,
    pub band: Option<Band>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Format {
    /// See [`CountedRows`].
    Counted(RowId),
    /// See [`AppendedRows`].
    Appended,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct StoredRow<'a> {
    pub values: &'a [Datum],
    pub count: i64,
    /// The number of matching entries of the other side, if the join tracks this one. If the other
    /// side is append-only, it only tells whether there are any.
    pub matches: i64,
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

/// The storage of an index in one [`Format`].
pub(super) trait Rows: Debug + Send {
    /// Applies a row. It has a `time` if the join has a band.
    fn add(
        &mut self,
        group: &[u8],
        time: Option<Timestamp>,
        row: Row<'_>,
        storage: &mut dyn Storage,
    ) -> Result<Change>;

    /// Sets the number of matches of the last added row.
    fn set_matches(&mut self, group: &[u8], matches: i64, storage: &mut dyn Storage) -> Result<()>;

    /// Visits the rows of a group that are within `times`. With `resumes`, it continues after the
    /// row at which the previous scan broke. No row may have been added or expired since.
    fn scan(
        &mut self,
        group: &[u8],
        times: RangeInclusive<Timestamp>,
        resumes: bool,
        storage: &mut dyn Storage,
        visit: &mut dyn FnMut(StoredRow<'_>) -> Visited,
    ) -> Result<()>;

    /// Removes rows before `horizon`. If the join tracks them, it removes all, and passes them to
    /// `removed` until that breaks.
    fn expire(
        &mut self,
        horizon: Timestamp,
        budget: &mut Budget,
        storage: &mut dyn Storage,
        removed: &mut dyn FnMut(StoredRow<'_>) -> ControlFlow<()>,
    ) -> Result<Progress>;

    fn states(&mut self) -> Vec<&mut dyn State>;
}

#[derive(Debug)]
pub(super) struct Index {
    pub layout: Layout,
    pub rows: Box<dyn Rows>,
}

impl Index {
    pub(super) fn new(layout: Layout, store: StoreId) -> Self {
        let tag = match layout.side {
            Side::Left => 0,
            Side::Right => TAGS,
        };
        let expires = layout.band.is_some_and(Band::expires);
        let rows: Box<dyn Rows> = match layout.format {
            Format::Counted(row_id) => Box::new(CountedRows::new(row_id, expires, store, tag)),
            Format::Appended => Box::new(AppendedRows::new(expires, store, tag)),
        };
        Self { layout, rows }
    }

    /// Applies an input row, unless nothing can read it later.
    #[inline]
    pub(super) fn add(
        &mut self,
        group: &[u8],
        row: Row<'_>,
        cx: &mut Context<'_>,
    ) -> Result<Change> {
        let Some(band) = self.layout.band else {
            return self.rows.add(group, None, row, cx.storage);
        };
        let time = Some(row.values[band.column].as_timestamp()?);
        if self.layout.is_append_only && time < band.first_reachable(cx) {
            return Ok(Change { weight: row.weight, presence: 1, matches: 0, is_stored: false });
        }
        self.rows.add(group, time, row, cx.storage)
    }

    /// Returns the times of the other side's rows that `row` can match.
    #[inline]
    pub(super) fn matching_times(&self, row: &[Datum]) -> Result<RangeInclusive<Timestamp>> {
        match self.layout.band {
            Some(band) => Ok(band.range(row[band.column].as_timestamp()?)),
            None => Ok(Timestamp::NEG_INFINITY..=Timestamp::INFINITY),
        }
    }
}
