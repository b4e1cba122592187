//! Hash aggregation.
//!
//! Nothing is retracted, so `min` and `max` keep one value. Calls with `DISTINCT`, and those such
//! as `percentile_cont` that need all their values, keep each distinct value with its count.

use std::collections::HashMap;
use std::slice;

use foldhash::fast::RandomState;
use sql_expr::SortKey;
use sql_expr::aggregate::{Accumulator, AggregateCall, Strategy};
use sql_types::{Datum, Order, Result};

use super::budget::{self, Reservation};
use super::buffer::{Buffer, KeySet};
use super::{Executor, Row, Sink, compare_rows, concat, pick};
use crate::plan::Aggregate;

/// The state of one call for one group.
enum State {
    Additive(Accumulator),
    /// The first value so far in this order, or null.
    First(Order, Datum),
    /// The number of rows with identical input values.
    Counted(HashMap<Box<[Datum]>, u64, RandomState>),
}

impl State {
    fn new(call: &AggregateCall) -> Result<Self> {
        Ok(match call.strategy() {
            Strategy::First(order) => Self::First(order, Datum::Null),
            Strategy::Additive if !call.is_distinct => Self::Additive(Accumulator::new(call)?),
            Strategy::Additive | Strategy::Sorted => Self::Counted(HashMap::default()),
        })
    }

    #[inline]
    fn add(&mut self, values: &[Datum], memory: &mut Reservation<'_>) -> Result<()> {
        match self {
            Self::Additive(count @ Accumulator::Count(_)) => count.add(values, 1),
            Self::Additive(accumulator) => {
                let old_bytes = accumulator.heap_size();
                accumulator.add(values, 1)?;
                memory.replace(old_bytes, accumulator.heap_size())
            }
            Self::First(order, first) => {
                let order = [SortKey { column: 0, order: *order }];
                if first.is_null() || compare_rows(&order, values, slice::from_ref(first)).is_lt() {
                    memory.replace(first.heap_size(), values[0].heap_size())?;
                    first.clone_from(&values[0]);
                }
                Ok(())
            }
            Self::Counted(counts) => {
                if let Some(count) = counts.get_mut(values) {
                    *count += 1;
                    return Ok(());
                }
                memory.grow(budget::HASH_ENTRY_BYTES + budget::value_bytes(values))?;
                counts.insert(values.into(), 1);
                Ok(())
            }
        }
    }
}

/// The groups of an aggregate, which are numbered in the order of their first rows.
struct Groups<'a> {
    aggregate: &'a Aggregate,
    numbers: KeySet<'a>,
    keys: Buffer<'a>,
    /// The state of each call, for one group after the other.
    states: Vec<State>,
    memory: Reservation<'a>,
    /// The key of the latest row that needed a copy.
    key: Row,
}

impl Groups<'_> {
    /// Returns the number of the group of `row`, after adding the group if it is new.
    #[inline]
    fn find(&mut self, row: &[Datum]) -> Result<usize> {
        let Aggregate { keys, calls, .. } = self.aggregate;
        let (group, is_new) = self.numbers.insert(row, keys)?;
        if is_new {
            self.keys.push(pick(row, keys, &mut self.key))?;
            for call in calls {
                let state = State::new(call)?;
                let heap = if let State::Additive(it) = &state { it.heap_size() } else { 0 };
                self.memory.grow(size_of::<State>() + heap)?;
                self.states.push(state);
            }
            return Ok(group);
        }
        // Equal keys can differ, as `1.0` and `1.00` do. The least one represents the group.
        let stored = self.keys.get(group);
        if !keys.iter().map(|&column| &row[column]).eq(stored)
            && compare_rows(&[], pick(row, keys, &mut self.key), stored).is_lt()
        {
            self.keys.replace(group, &self.key)?;
        }
        Ok(group)
    }
}

impl Executor<'_> {
    pub(super) fn aggregate(&self, aggregate: &Aggregate, sink: Sink<'_>) -> Result<()> {
        let Aggregate { input, keys, calls } = aggregate;
        let mut groups = Groups {
            aggregate,
            numbers: KeySet::new(self.budget),
            keys: Buffer::new(keys.len(), self.budget),
            states: Vec::new(),
            memory: self.budget.reservation(),
            key: Row::new(),
        };
        if keys.is_empty() {
            groups.find(&[])?;
        }
        let mut values = Row::new();
        self.run(input, &mut |row| {
            let group = if keys.is_empty() { 0 } else { groups.find(row)? };
            for (call, state) in calls.iter().zip(&mut groups.states[group * calls.len()..]) {
                values.clear();
                if call.input(row, self.context, &mut values)? {
                    state.add(&values, &mut groups.memory)?;
                }
            }
            Ok(())
        })?;

        drop(groups.numbers);
        let mut states = groups.states.into_iter();
        let mut output = Row::new();
        for key in groups.keys.iter() {
            self.step()?;
            concat(key, &[], &mut output);
            for (call, state) in calls.iter().zip(&mut states) {
                output.push(match state {
                    State::Additive(accumulator) => accumulator.finish(call)?,
                    State::First(_, first) => first,
                    State::Counted(counts) => self.finish_counted(call, &counts)?,
                });
            }
            sink(&output)?;
        }
        Ok(())
    }

    fn finish_counted(
        &self,
        call: &AggregateCall,
        counts: &HashMap<Box<[Datum]>, u64, RandomState>,
    ) -> Result<Datum> {
        let mut memory = self.budget.reservation();
        memory.grow(counts.len() * size_of::<(&[Datum], u64)>())?;
        let mut entries: Vec<(&[Datum], u64)> = (counts.iter())
            .map(|(values, count)| (&**values, if call.is_distinct { 1 } else { *count }))
            .collect();
        // The input values are the arguments, followed by the keys of the order if it matters.
        let columns = call.args.len()..call.input_width();
        let order: Vec<_> = columns
            .zip(&call.order)
            .map(|(column, (_, order))| SortKey { column, order: *order })
            .collect();
        self.sort_by(&mut entries, &|left, right| compare_rows(&order, left.0, right.0))?;
        if call.is_distinct {
            entries.dedup_by(|(left, _), (right, _)| {
                left.iter().zip(*right).all(|(left, right)| left.sql_cmp(right).is_eq())
            });
        }
        if call.strategy() == Strategy::Sorted {
            return call.finish_sorted(&entries, self.context);
        }
        let mut accumulator = Accumulator::new(call)?;
        for (values, _) in entries {
            self.step()?;
            accumulator.add(values, 1)?;
        }
        accumulator.finish(call)
    }
}
