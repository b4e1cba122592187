//! The expansion of one row by set-returning functions.

use std::fmt;

use sql_expr::{Context, Rows};
use sql_types::{Datum, Result};

use crate::plan::{Expand, SetCall};

/// The results of an [`Expand`] for one input row, computed on demand.
pub struct Expansion {
    calls: Vec<RunningCall>,
    has_ordinality: bool,
    is_outer: bool,
    /// The number of results so far.
    count: i64,
}

struct RunningCall {
    /// `None` after the last result.
    rows: Option<Rows>,
    /// The number of columns. If there are several, a result is a record of them.
    width: usize,
}

impl Expansion {
    pub fn new(expand: &Expand, row: &[Datum], context: &Context) -> Result<Self> {
        let start = |call: &SetCall| {
            let rows = call.function.rows(&call.args, row, context)?;
            Ok(RunningCall { rows: Some(rows), width: call.function.columns.len().max(1) })
        };
        let calls = expand.calls.iter().map(start).collect::<Result<_>>()?;
        let Expand { has_ordinality, is_outer, .. } = *expand;
        Ok(Self { calls, has_ordinality, is_outer, count: 0 })
    }

    /// Appends the added columns of the next result to `values`. Returns false if there is none.
    /// In that case and after an error, `values` is unchanged.
    pub fn append_next(&mut self, values: &mut Vec<Datum>) -> Result<bool> {
        let length = values.len();
        let result = self.advance(values);
        if !matches!(result, Ok(true)) {
            values.truncate(length);
        }
        result
    }

    fn advance(&mut self, values: &mut Vec<Datum>) -> Result<bool> {
        let mut has_result = false;
        for call in &mut self.calls {
            has_result |= call.advance(values)?;
        }
        let is_padding = self.is_outer && self.count == 0;
        self.count = self.count.saturating_add(1);
        if self.has_ordinality {
            values.push(has_result.then_some(self.count).into());
        }
        Ok(has_result || is_padding)
    }
}

impl RunningCall {
    /// Appends the next result, or nulls if the call has ended.
    fn advance(&mut self, values: &mut Vec<Datum>) -> Result<bool> {
        let next = self.rows.as_mut().and_then(Iterator::next).transpose()?;
        if next.is_none() {
            self.rows = None;
        }
        match next.unwrap_or_default() {
            Datum::Null => values.resize(values.len() + self.width, Datum::Null),
            Datum::Record(fields) if self.width > 1 => values.extend_from_slice(&fields),
            value => values.push(value),
        }
        Ok(self.rows.is_some())
    }
}

impl fmt::Debug for Expansion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Expansion").field("count", &self.count).finish_non_exhaustive()
    }
}
