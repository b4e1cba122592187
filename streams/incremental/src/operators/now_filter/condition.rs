//! Comparisons with the clock, and the times at which they change.

use std::ops::Range;

use sql_expr::{Comparison, Context, Expr, ExprKind, Volatility};
use sql_types::{Datum, Error, Result, Timestamp, Zone};

use super::monotonic::is_monotonic;

/// The wall clock is between the Unix epoch and this time, which is the start of the year 10000.
const END_OF_CLOCK: i64 = 253_402_300_800_000_000;

/// A comparison of a row's value with a threshold that never decreases as time passes.
#[derive(Clone, Debug)]
pub(super) struct Condition {
    value: Expr,
    threshold: Expr,
    /// The threshold at the Unix epoch.
    initial: Datum,
    /// The comparison of the threshold with the value that makes the condition true.
    starts: Option<Comparison>,
    /// The one that makes it false again.
    ends: Option<Comparison>,
}

impl Condition {
    pub(super) fn new(conjunct: Expr, zone: &Zone) -> Result<Self> {
        let ExprKind::Compare { comparison, left, right } = conjunct.kind else {
            return Err(unsupported_shape());
        };
        let (value, comparison, threshold) = if left.volatility() == Volatility::Immutable {
            (*left, comparison, *right)
        } else {
            (*right, comparison.swapped(), *left)
        };
        if value.volatility() != Volatility::Immutable || !threshold.columns().is_empty() {
            return Err(unsupported_shape());
        }
        let (starts, ends) = match comparison {
            Comparison::Lt => (Some(Comparison::Gt), None),
            Comparison::Le => (Some(Comparison::Ge), None),
            Comparison::Eq => (Some(Comparison::Ge), Some(Comparison::Gt)),
            Comparison::Ge => (None, Some(Comparison::Gt)),
            Comparison::Gt => (None, Some(Comparison::Ge)),
            Comparison::Ne => return Err(unsupported_shape()),
        };
        if !is_monotonic(&threshold, zone.name() == "UTC") {
            return Err(Error::unsupported(
                "a filter on an expression of the current time that may decrease",
                "add or subtract a fixed length, such as interval '720 hours' instead of a month, \
                 or start from current_date",
            ));
        }
        let mut clock = Context::new(zone.clone());
        clock.set_now(Timestamp(0));
        let initial = threshold.eval(&[], &clock)?;
        Ok(Self { value, threshold, initial, starts, ends })
    }

    /// Returns whether a row that matches stops matching later.
    pub(super) fn expires(&self) -> bool {
        self.ends.is_some()
    }

    /// Returns the times at which the condition is true for a row. An error belongs to the row.
    ///
    /// This sets the time of `clock`, and does not depend on it.
    pub(super) fn validity(&self, row: &[Datum], clock: &mut Context) -> Result<Range<Timestamp>> {
        let value = self.value.eval(row, clock)?;
        if value.is_null() {
            return Ok(Timestamp::INFINITY..Timestamp::NEG_INFINITY);
        }
        let start =
            self.starts.map_or(Timestamp::NEG_INFINITY, |it| self.first_time(it, &value, clock));
        let end = self.ends.map_or(Timestamp::INFINITY, |it| self.first_time(it, &value, clock));
        Ok(start..end)
    }

    /// Returns the first time at which `comparison` holds for the threshold and `value`, by a
    /// binary search.
    fn first_time(&self, comparison: Comparison, value: &Datum, clock: &mut Context) -> Timestamp {
        if comparison.holds(self.initial.sql_cmp(value)) {
            return Timestamp::NEG_INFINITY;
        }
        // Most thresholds are the time plus a constant. Then two probes around a guess are enough.
        let guess = match (value, &self.initial) {
            (Datum::Timestamp(value), Datum::Timestamp(initial))
            | (Datum::TimestampTz(value), Datum::TimestampTz(initial)) => {
                value.0.saturating_sub(initial.0)
            }
            _ => 0,
        };
        let mut guesses = [guess, guess.saturating_sub(1), guess.saturating_add(1)].into_iter();
        let mut before: i64 = 0;
        let mut after = END_OF_CLOCK;
        while after - before > 1 {
            let guess = guesses.find(|time| (before + 1..after).contains(time));
            let probe = guess.unwrap_or(before.midpoint(after));
            clock.set_now(Timestamp(probe));
            // The threshold has an initial value and increases, so an error is an overflow.
            let threshold = self.threshold.eval(&[], clock).ok();
            if threshold.is_none_or(|threshold| comparison.holds(threshold.sql_cmp(value))) {
                after = probe;
            } else {
                before = probe;
            }
        }
        if after == END_OF_CLOCK { Timestamp::INFINITY } else { Timestamp(after) }
    }
}

fn unsupported_shape() -> Error {
    Error::unsupported(
        "this use of the current time in a view",
        "compare the columns on one side with the current time on the other, as in `created_at > \
         now() - interval '1 hour'`, and combine such comparisons only with AND",
    )
}
