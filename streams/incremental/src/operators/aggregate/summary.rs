//! The part of a group's state that does not grow with its rows.
//!
//! # Formats
//!
//! A stored summary is the number of rows, the list of accumulators and the row of extremes.
//!
//! In an exchange, it is the number of rows and then a column for each call other than `count(*)`:
//! the extreme, or the encoded accumulator. Null means that the call had no values.

use std::cmp::Ordering;
use std::slice;

use sql::execute::compare_rows;
use sql_expr::aggregate::Accumulator;
use sql_types::{Datum, Field, Order, Result, Type};

use super::calls::{Call, Calls, Form, Inputs, Method};
use crate::encoding;
use crate::state::Value;

/// A summary without calls, or with only `count(*)`, does not allocate.
#[derive(Debug, Default)]
pub(super) struct Summary {
    /// The net number of rows. If the calls have only extremes, it may be too low, but not 0.
    pub rows: i64,
    pub accumulators: Box<[Accumulator]>,
    /// Each is null until its call has had a value.
    pub extremes: Box<[Datum]>,
}

impl Summary {
    pub(super) fn new(calls: &Calls) -> Self {
        Self {
            rows: 0,
            accumulators: calls.accumulators.as_slice().into(),
            extremes: vec![Datum::Null; calls.extreme_count].into(),
        }
    }

    /// Returns whether the summary has a place for each of the calls.
    pub(super) fn fits(&self, calls: &Calls) -> bool {
        self.accumulators.len() == calls.accumulators.len()
            && self.extremes.len() == calls.extreme_count
    }

    /// Adds the inputs of the calls that have no collection.
    #[inline]
    pub(super) fn add(&mut self, calls: &Calls, inputs: &Inputs) -> Result<()> {
        self.rows = self.rows.saturating_add(inputs.rows);
        for (call, values) in inputs.accepted() {
            match (calls.all[call].method, values) {
                (Method::Additive { index }, [state]) if inputs.form == Form::Partials => {
                    self.accumulators[index]
                        .merge(&Accumulator::decode(&mut state.as_bytea()?)?)?;
                }
                (Method::Additive { index }, _) => {
                    self.accumulators[index].add(values, inputs.rows)?;
                }
                (Method::Extreme { index, order }, [value])
                    if replaces(order, value, &self.extremes[index]) =>
                {
                    self.extremes[index] = value.clone();
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Returns whether adding the inputs would change an extreme.
    pub(super) fn has_new_extreme(&self, calls: &Calls, inputs: &Inputs) -> bool {
        inputs.accepted().any(|(call, values)| match (calls.all[call].method, values) {
            (Method::Extreme { index, order }, [value]) => {
                replaces(order, value, &self.extremes[index])
            }
            _ => false,
        })
    }

    /// Returns the columns of a summary in an exchange.
    pub(super) fn fields(calls: &Calls) -> Vec<Field> {
        let mut fields = vec![Field::new("rows", Type::Int8)];
        for Call { call, method } in &calls.all {
            let ty = match method {
                Method::Additive { .. } => Type::Bytea,
                Method::Extreme { .. } => call.ty.clone(),
                _ => continue,
            };
            fields.push(Field::new(call.function.name, ty));
        }
        fields
    }

    /// Appends the values of [`Self::fields`] to `row`.
    pub(super) fn append_to(&self, row: &mut Vec<Datum>, calls: &Calls, buffer: &mut Vec<u8>) {
        row.push(Datum::Int8(self.rows));
        for call in &calls.all {
            row.push(match call.method {
                Method::Additive { index } if self.accumulators[index].is_zero() => Datum::Null,
                Method::Additive { index } => {
                    buffer.clear();
                    self.accumulators[index].encode(buffer);
                    Datum::Bytea(buffer.as_slice().into())
                }
                Method::Extreme { index, .. } => self.extremes[index].clone(),
                _ => continue,
            });
        }
    }
}

/// Returns whether `value` comes before the current extreme.
#[inline]
fn replaces(order: Order, value: &Datum, current: &Datum) -> bool {
    if current.is_null() {
        return true;
    }
    match order.compare(value, current) {
        Ordering::Equal => {
            compare_rows(&[], slice::from_ref(value), slice::from_ref(current)).is_lt()
        }
        ordering => ordering.is_lt(),
    }
}

impl Value for Summary {
    /// An update leaves the number of rows as it is, so that number alone does not decide.
    fn is_empty(&self) -> bool {
        self.rows == 0 && self.accumulators.iter().all(Accumulator::is_zero)
    }

    fn encode(&self, bytes: &mut Vec<u8>) {
        encoding::write_integer(self.rows, bytes);
        encoding::write_length(self.accumulators.len(), bytes);
        for accumulator in &self.accumulators {
            accumulator.encode(bytes);
        }
        encoding::write_row(&self.extremes, bytes);
    }

    fn decode(bytes: &mut &[u8]) -> Result<Self> {
        let rows = encoding::read_integer(bytes)?;
        let count = encoding::read_length(bytes)?;
        let accumulators = (0..count).map(|_| Accumulator::decode(bytes)).collect::<Result<_>>()?;
        Ok(Self { rows, accumulators, extremes: encoding::read_row(bytes)? })
    }

    fn heap_size(&self) -> usize {
        let owned: usize = self.accumulators.iter().map(Accumulator::heap_size).sum();
        size_of_val(&*self.accumulators) + owned + encoding::row_size(&self.extremes)
    }
}
