//! The interface of operators.

use std::fmt::Debug;

use sql_types::{Datum, Error, Result, Timestamp};

use crate::state::State;
use crate::{Batch, Row, Storage};

/// A step of a fragment, for one task.
///
/// Each call gets an empty `out`, and should return soon after [`Batch::is_full`]. The instance
/// passes the rows on, and repeats the call if it is unfinished. No other call comes in between.
pub(crate) trait Operator: Debug + Send {
    /// Consumes rows of one input. The call is repeated until `input` has none left.
    ///
    /// An operator that stops within a row reads it with [`Input::peek`], remembers its own
    /// position among the results, and calls [`Input::advance`] after the last one.
    fn push(&mut self, input: &mut Input<'_>, out: &mut Batch, cx: &mut Context<'_>) -> Result<()>;

    /// Emits buffered changes, and whatever the watermarks or the clock have made due.
    ///
    /// The inputs have been flushed. A flush follows every start, precedes every commit, and also
    /// happens when memory is short. Only rows that the inputs emit in their own first flush can
    /// arrive before the first one.
    fn flush(&mut self, _out: &mut Batch, _cx: &mut Context<'_>) -> Result<Progress> {
        Ok(Progress::Done)
    }

    /// Returns the watermark of an output column. It is called after each flush, for each column
    /// that the plan lists as having one. A result below an earlier one is ignored.
    fn watermark(&self, _column: usize, _cx: &Context<'_>) -> Option<Timestamp> {
        None
    }

    /// Returns the wall-clock time at which the operator needs a flush even without input.
    fn next_timer(&self) -> Option<Timestamp> {
        None
    }

    /// Returns all typed state. The instance writes it back after a flush, and limits its memory.
    fn states(&mut self) -> Vec<&mut dyn State> {
        Vec::new()
    }

    /// Returns the approximate memory outside [`Operator::states`] that a flush releases.
    fn buffered_bytes(&self) -> usize {
        0
    }
}

/// Whether a call has finished its work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub enum Progress {
    Done,
    /// The call must be repeated.
    More,
}

/// The unread rows of a batch.
#[derive(Debug)]
pub(crate) struct Input<'a> {
    /// The index of the input among those of the operator. A join's left input is 0.
    pub port: usize,
    batch: &'a Batch,
    position: usize,
}

impl<'a> Input<'a> {
    pub(crate) fn new(port: usize, batch: &'a Batch, position: usize) -> Self {
        Self { port, batch, position }
    }

    /// Consumes the next row, unless `out` is full.
    #[inline]
    pub(crate) fn next(&mut self, out: &Batch) -> Option<Row<'a>> {
        let row = self.peek(out)?;
        self.advance();
        Some(row)
    }

    /// Returns the next row without consuming it, unless `out` is full.
    #[inline]
    pub(crate) fn peek(&self, out: &Batch) -> Option<Row<'a>> {
        if out.is_full() { None } else { self.batch.get(self.position) }
    }

    #[inline]
    pub(crate) fn advance(&mut self) {
        self.position += 1;
    }

    /// Returns the index of the next row, if there is one.
    pub(crate) fn remaining(&self) -> Option<usize> {
        (self.position < self.batch.len()).then_some(self.position)
    }
}

/// The environment of a call. Its fields can be borrowed separately.
#[derive(Debug)]
pub(crate) struct Context<'a> {
    pub storage: &'a mut dyn Storage,
    /// The context for expressions. It has no clock.
    pub eval: &'a sql_expr::Context,
    pub failures: &'a mut Failures,
    /// The wall clock. It is constant during a flush, and can go back after a restart.
    pub now: Timestamp,
    /// Times after this one come from a wrong clock, and must not advance a watermark.
    pub max_event_time: Timestamp,
    /// The time to which the runtime has advanced the fragment's source.
    pub source_watermark: Option<Timestamp>,
    /// The watermarks of each input, by column.
    pub watermarks: &'a [Vec<Option<Timestamp>>],
}

impl Context<'_> {
    /// Returns the watermark of a column of an input. It changes only before a flush, and does not
    /// go back after a restart.
    pub(crate) fn watermark(&self, port: usize, column: usize) -> Option<Timestamp> {
        *self.watermarks.get(port)?.get(column)?
    }
}

/// A row that was left out of a view.
#[derive(Clone, Debug, PartialEq)]
pub struct Failure {
    pub cause: Cause,
    /// The values that the operator was working on. They are record data.
    pub values: Vec<Datum>,
    /// See [`Row::origin`].
    pub origin: Option<u32>,
    /// The input that the row came from, or `None` for a result.
    pub(crate) port: Option<usize>,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Cause {
    Error(Error),
    /// The row was behind a watermark.
    Late,
}

/// Collects the failures of a call.
#[derive(Debug, Default)]
pub(crate) struct Failures {
    /// The input that the call reads. It is 0 in a flush.
    pub port: usize,
    list: Vec<Failure>,
}

impl Failures {
    /// Reports a row that the operator skips. A retraction is ignored, because the failure of its
    /// insertion has been reported.
    #[cold]
    pub(crate) fn row(&mut self, row: Row<'_>, error: Error) {
        if row.weight > 0 {
            self.add(row, Cause::Error(error));
        }
    }

    /// Reports a result that cannot be computed. `values` are its first columns, such as the keys
    /// of a group, or for a join the rows of both inputs.
    #[cold]
    pub(crate) fn result(&mut self, values: &[Datum], error: Error) {
        let cause = Cause::Error(error);
        self.list.push(Failure { cause, values: values.to_vec(), origin: None, port: None });
    }

    #[cold]
    pub(crate) fn add(&mut self, row: Row<'_>, cause: Cause) {
        let values = row.values.to_vec();
        self.list.push(Failure { cause, values, origin: row.origin, port: Some(self.port) });
    }

    pub(crate) fn drain(&mut self) -> impl Iterator<Item = Failure> {
        self.list.drain(..)
    }
}
