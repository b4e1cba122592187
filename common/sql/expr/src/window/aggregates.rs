//! Aggregates over the frame of each row.

use std::collections::VecDeque;
use std::ops::Range;

use sql_types::{Datum, Error, MAX_VALUE_BYTES, Order, Result, SqlState};

use super::partition::Partition;
use crate::Context;
use crate::aggregate::{Accumulator, AggregateCall, Strategy, compare_first};

/// The limit of one call's results for a partition. Those of `array_agg` can grow quadratically.
const MAX_RESULT_BYTES: usize = 4 * MAX_VALUE_BYTES;

pub(super) fn compute(
    call: &AggregateCall,
    partition: &Partition<'_>,
    meter: &mut dyn FnMut(usize) -> Result<()>,
) -> Result<Vec<Datum>> {
    let inputs = Inputs::new(call, partition)?;
    match call.strategy() {
        Strategy::Additive => {
            let mut state = Accumulator::new(call)?;
            let mut covered = 0..0;
            for_each_frame(partition, &mut |frame| {
                // Weights may be negative, so each end can move independently, in either direction.
                inputs.add_between(&mut state, covered.end, frame.end)?;
                inputs.add_between(&mut state, frame.start, covered.start)?;
                covered = frame;
                state.finish(call)
            })
        }
        Strategy::First(order) => {
            let mut candidates = Candidates { order, covered: 0..0, queue: VecDeque::new() };
            for_each_frame(partition, &mut |frame| Ok(candidates.slide(&inputs, frame)))
        }
        Strategy::Sorted => {
            let mut result_bytes = 0;
            for_each_frame(partition, &mut |frame| {
                let result = inputs.collect(call, frame, partition.context)?;
                let bytes = result.heap_size();
                meter(bytes)?;
                result_bytes += bytes;
                if result_bytes > MAX_RESULT_BYTES {
                    return Err(too_large(call));
                }
                Ok(result)
            })
        }
    }
}

/// Returns the result for each row's frame. Consecutive rows with the same frame share a result.
fn for_each_frame(
    partition: &Partition<'_>,
    evaluate: &mut dyn FnMut(Range<usize>) -> Result<Datum>,
) -> Result<Vec<Datum>> {
    let mut results = Vec::with_capacity(partition.rows.len());
    let mut previous = None;
    let mut result = Datum::Null;
    for index in 0..partition.rows.len() {
        let frame = partition.frame(index)?;
        if previous.as_ref() != Some(&frame) {
            previous = Some(frame.clone());
            result = evaluate(frame)?;
        }
        results.push(result.clone());
    }
    Ok(results)
}

fn too_large(call: &AggregateCall) -> Error {
    let name = call.function.name;
    let message =
        format!("the results of {name} for one partition exceed {MAX_RESULT_BYTES} bytes");
    Error::new(SqlState::ProgramLimitExceeded, message).with_hint("use a smaller frame")
}

/// The input values of all rows.
struct Inputs {
    values: Vec<Datum>,
    /// The position of each row's values, unless the call skips the row.
    ranges: Vec<Option<Range<usize>>>,
}

impl Inputs {
    fn new(call: &AggregateCall, partition: &Partition<'_>) -> Result<Self> {
        if call.is_distinct || !call.order.is_empty() {
            let feature = "DISTINCT or ORDER BY in the arguments of a window function";
            return Err(Error::unsupported(feature, "use a subquery"));
        }
        let mut values = Vec::new();
        let mut ranges = Vec::with_capacity(partition.rows.len());
        for row in partition.rows {
            let start = values.len();
            let is_accepted = call.input(row, partition.context, &mut values)?;
            ranges.push(is_accepted.then_some(start..values.len()));
        }
        Ok(Self { values, ranges })
    }

    fn get(&self, row: usize) -> Option<&[Datum]> {
        self.values.get(self.ranges.get(row)?.clone()?)
    }

    /// Adds the rows `from..to`, or retracts the rows `to..from`.
    fn add_between(&self, state: &mut Accumulator, from: usize, to: usize) -> Result<()> {
        let (rows, weight) = if from <= to { (from..to, 1) } else { (to..from, -1) };
        rows.filter_map(|row| self.get(row)).try_for_each(|values| state.add(values, weight))
    }

    /// Returns the result of an aggregate that collects the values of `rows` in their order.
    fn collect(
        &self,
        call: &AggregateCall,
        rows: Range<usize>,
        context: &Context,
    ) -> Result<Datum> {
        let entries: Vec<_> = rows.filter_map(|row| Some((self.get(row)?, 1))).collect();
        call.finish_sorted(&entries, context)
    }
}

/// The rows of a frame whose value precedes those of all later rows of the frame. Only they can
/// become the minimum or maximum as the frame moves forward, and the first of them is the result.
struct Candidates<'a> {
    order: Order,
    covered: Range<usize>,
    queue: VecDeque<(usize, &'a Datum)>,
}

impl<'a> Candidates<'a> {
    fn slide(&mut self, inputs: &'a Inputs, frame: Range<usize>) -> Datum {
        // An offset in months or days can move a frame backward.
        if frame.start < self.covered.start || frame.end < self.covered.end {
            self.queue.clear();
            self.covered = frame.start..frame.start;
        }
        for row in self.covered.end..frame.end {
            let Some([value]) = inputs.get(row) else { continue };
            while let Some((_, last)) = self.queue.back()
                && compare_first(self.order, value, last).is_le()
            {
                self.queue.pop_back();
            }
            self.queue.push_back((row, value));
        }
        while self.queue.front().is_some_and(|&(row, _)| row < frame.start) {
            self.queue.pop_front();
        }
        self.covered = frame;
        self.queue.front().map_or(Datum::Null, |&(_, value)| value.clone())
    }
}
