//! Evaluates an aggregate over rows that are all in memory.

use std::cmp::Ordering;
use std::slice;

use sql_types::{Datum, Order, Result, row};

use super::{Accumulator, AggregateCall, Strategy};
use crate::Context;

/// Evaluates a call over the rows of a group, with the same result as a view.
pub fn compute(call: &AggregateCall, rows: &[&[Datum]], context: &Context) -> Result<Datum> {
    let mut values = Vec::new();
    let mut count = 0;
    for row in rows {
        count += usize::from(call.input(row, context, &mut values)?);
    }
    let width = call.input_width();
    let mut inputs: Vec<&[Datum]> =
        (0..count).map(|index| &values[index * width..][..width]).collect();
    if call.is_distinct || call.strategy() == Strategy::Sorted {
        inputs.sort_by_cached_key(|values| {
            let mut key = Vec::new();
            call.encode_sort_key(values, &mut key);
            (key, identity(values))
        });
    }
    if call.is_distinct {
        inputs.dedup_by(|left, right| {
            left.iter().zip(right.iter()).all(|(left, right)| left.sql_cmp(right).is_eq())
        });
    }

    match call.strategy() {
        Strategy::Additive => {
            let mut accumulator = Accumulator::new(call)?;
            for values in inputs {
                accumulator.add(values, 1)?;
            }
            accumulator.finish(call)
        }
        Strategy::First(order) => {
            let first = inputs.into_iter().flatten().min_by(|a, b| compare_first(order, a, b));
            Ok(first.cloned().unwrap_or_default())
        }
        Strategy::Sorted => {
            let entries: Vec<_> = inputs.into_iter().map(|values| (values, 1)).collect();
            call.finish_sorted(&entries, context)
        }
    }
}

/// Compares the input values of a [`Strategy::First`] call. Only identical values are equal.
pub(crate) fn compare_first(order: Order, left: &Datum, right: &Datum) -> Ordering {
    match order.compare(left, right) {
        Ordering::Equal if left != right => {
            identity(slice::from_ref(left)).cmp(&identity(slice::from_ref(right)))
        }
        ordering => ordering,
    }
}

/// Returns bytes that order values which are equal but not identical, such as `1.0` and `1.00`.
fn identity(values: &[Datum]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for value in values {
        row::encode(value, &mut bytes);
    }
    bytes
}
