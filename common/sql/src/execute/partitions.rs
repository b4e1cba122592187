//! The operators that sort their whole input: `ORDER BY`, window functions and sessions.

use std::cmp::Ordering;
use std::mem;

use sql_expr::SortKey;
use sql_expr::window::{self, WindowCall};
use sql_types::{Datum, Order, Result};

use super::budget::{self, Reservation};
use super::windows::{bound, shift};
use super::{Executor, Row, Sink, compare_peers, compare_rows, concat};
use crate::Plan;
use crate::plan::Over;

/// The number of items that are sorted without a check for an interrupt.
const MAX_RUN: usize = 4096;

/// An estimate of what a window function needs for each row while it runs: its input values, their
/// position, and its result.
const WINDOW_BYTES_PER_ROW: usize = 4 * size_of::<Datum>();

impl Executor<'_> {
    pub(super) fn sort(&self, input: &Plan, order: &[SortKey], sink: Sink<'_>) -> Result<()> {
        self.for_each_partition(input, &[], order, |rows| self.emit(rows.iter().copied(), sink))
    }

    pub(super) fn over(&self, over: &Over, sink: Sink<'_>) -> Result<()> {
        let mut output = Row::new();
        self.for_each_partition(&over.input, &over.partition, &over.order, |rows| {
            let mut memory = self.budget.reservation();
            let mut results = Vec::new();
            for call in &over.calls {
                let values = self.window_results(call, rows, &over.order, &mut memory)?;
                results.push(values.into_iter());
            }
            for row in rows {
                self.step()?;
                concat(row, &[], &mut output);
                output.extend(results.iter_mut().filter_map(Iterator::next));
                sink(&output)?;
            }
            Ok(())
        })
    }

    fn window_results(
        &self,
        call: &WindowCall,
        rows: &[&[Datum]],
        order: &[SortKey],
        memory: &mut Reservation<'_>,
    ) -> Result<Vec<Datum>> {
        let working_bytes = rows.len() * WINDOW_BYTES_PER_ROW;
        memory.grow(working_bytes)?;
        let mut is_metered = false;
        let values = window::compute_metered(call, rows, order, self.context, &mut |bytes| {
            is_metered = true;
            memory.grow(bytes)?;
            self.sources.check_interrupt()
        })?;
        // Rows with the same frame share a metered result, so its heap must not count for each.
        let bytes = if is_metered { size_of_val(&*values) } else { budget::value_bytes(&values) };
        memory.replace(working_bytes, bytes)?;
        if rows.len() > MAX_RUN {
            self.sources.check_interrupt()?;
        }
        Ok(values)
    }

    /// As in Flink, a row exactly `gap` microseconds after the previous one extends its session.
    pub(super) fn sessions(
        &self,
        input: &Plan,
        time: usize,
        gap: i64,
        partition: &[usize],
        sink: Sink<'_>,
    ) -> Result<()> {
        let order = [SortKey { column: time, order: Order::ASCENDING }];
        let is_connected =
            |earlier: &&[Datum], later: &&[Datum]| match (&earlier[time], &later[time]) {
                (Datum::Timestamp(earlier), Datum::Timestamp(later))
                | (Datum::TimestampTz(earlier), Datum::TimestampTz(later)) => {
                    later.0 <= earlier.0.saturating_add(gap)
                }
                _ => false,
            };
        let mut output = Row::new();
        self.for_each_partition(input, partition, &order, |rows| {
            for session in rows.chunk_by(is_connected) {
                let bounds = match (session.first(), session.last()) {
                    (Some(first), Some(last)) if !first[time].is_null() => {
                        let end = shift(last[time].as_timestamp()?, gap)?;
                        [first[time].clone(), bound(&first[time], end)]
                    }
                    _ => [Datum::Null, Datum::Null],
                };
                for row in session {
                    self.step()?;
                    sink(concat(row, &bounds, &mut output))?;
                }
            }
            Ok(())
        })
    }

    /// Passes each set of rows that are equal in `partition` to `consume`, sorted by `order`.
    fn for_each_partition(
        &self,
        input: &Plan,
        partition: &[usize],
        order: &[SortKey],
        consume: impl FnMut(&[&[Datum]]) -> Result<()>,
    ) -> Result<()> {
        let buffer = self.collect(input)?;
        let mut memory = self.budget.reservation();
        memory.grow(buffer.len().saturating_mul(size_of::<&[Datum]>()))?;
        let mut rows: Vec<_> = buffer.iter().collect();
        let partition: Vec<_> =
            partition.iter().map(|&column| SortKey { column, order: Order::ASCENDING }).collect();
        let order = [&partition, order].concat();
        self.sort_by(&mut rows, &|left, right| compare_rows(&order, left, right))?;
        rows.chunk_by(|left, right| compare_peers(&partition, left, right).is_eq())
            .try_for_each(consume)
    }

    /// Sorts by merging, because the sorts of the standard library cannot be interrupted.
    pub(super) fn sort_by<T: Default>(
        &self,
        items: &mut [T],
        compare: &impl Fn(&T, &T) -> Ordering,
    ) -> Result<()> {
        if items.len() <= MAX_RUN {
            items.sort_unstable_by(compare);
            return Ok(());
        }
        let (left, right) = items.split_at_mut(items.len() / 2);
        self.sort_by(left, compare)?;
        self.sort_by(right, compare)?;
        let mut memory = self.budget.reservation();
        memory.grow(size_of_val(left))?;
        let left: Vec<T> = left.iter_mut().map(mem::take).collect();
        // The items before `target` are merged, and those from `next` are the rest of the right half.
        let mut target = 0;
        let mut next = left.len();
        for item in left {
            while items.get(next).is_some_and(|other| compare(other, &item).is_lt()) {
                self.step()?;
                items.swap(target, next);
                target += 1;
                next += 1;
            }
            self.step()?;
            items[target] = item;
            target += 1;
        }
        Ok(())
    }
}
