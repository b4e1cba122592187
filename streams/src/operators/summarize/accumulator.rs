//! The state of one column in one group.

use super::entry;
use super::hyperloglog::HyperLogLog;
use super::inline::Inline;
use super::multiset::Multiset;
use super::plan::{AccumulatorKind, Column, Function, Input};
use super::transaction::{Members, Transaction};
use crate::{ProcessError, Value};
use protocol::{DecodeError, Decoder, EncodeError, Encoder};

pub(super) enum Accumulator {
    Inline(Inline),
    /// All values. If they are sorted, each output has a cursor.
    Values(Multiset),
    /// Cannot retract.
    HyperLogLog(HyperLogLog),
}

impl Accumulator {
    pub(super) fn new(column: &Column, members: Members) -> Accumulator {
        match (Inline::new(column.kind), column.kind) {
            (Some(inline), _) => Accumulator::Inline(inline),
            (_, AccumulatorKind::HyperLogLog) => {
                Accumulator::HyperLogLog(HyperLogLog::new(members))
            }
            (_, AccumulatorKind::Sorted) => {
                Accumulator::Values(Multiset::new(members, column.outputs.len()))
            }
            _ => Accumulator::Values(Multiset::new(members, 0)),
        }
    }

    /// Adds `input` if `sign` is 1, and retracts it if it is -1.
    pub(super) fn update(
        &mut self,
        rows: &mut Transaction<'_>,
        input: &Input,
        sign: i64,
    ) -> Result<(), ProcessError> {
        match self {
            Accumulator::Inline(inline) => inline.update(input, sign),
            Accumulator::Values(values) => values.add(rows, &input.encoded, sign),
            Accumulator::HyperLogLog(sketch) => sketch.add(rows, &input.encoded),
        }
    }

    pub(super) fn merge(
        &mut self,
        rows: &mut Transaction<'_>,
        other: &Accumulator,
    ) -> Result<(), ProcessError> {
        match (self, other) {
            (Accumulator::Inline(inline), Accumulator::Inline(other)) => inline.merge(other),
            (Accumulator::Values(values), Accumulator::Values(other)) => values.merge(rows, other),
            (Accumulator::HyperLogLog(sketch), Accumulator::HyperLogLog(other)) => {
                sketch.merge(rows, other)
            }
            _ => unreachable!("the accumulators of a column have one kind"),
        }
    }

    /// Returns the value of the column's output with the index `output`.
    pub(super) fn result(
        &mut self,
        rows: &mut Transaction<'_>,
        output: usize,
        function: Function,
    ) -> Result<Value, ProcessError> {
        match (self, function) {
            (Accumulator::Inline(inline), _) => inline.result(function),
            (Accumulator::HyperLogLog(sketch), _) => Ok(sketch.estimate().into()),
            (Accumulator::Values(values), Function::CountDistinct) => Ok(values.distinct.into()),
            (Accumulator::Values(values), Function::Percentile(percentile)) if values.len > 0 => {
                percentile.of(values.len, |rank| Ok(entry::value(&values.at(rows, output, rank)?)?))
            }
            (Accumulator::Values(values), Function::Select(selection)) if values.len > 0 => {
                Ok(selection.result(&values.select(rows, output, selection)?)?)
            }
            (Accumulator::Values(_), _) => Ok(Value::Null),
        }
    }

    pub(super) fn encode(&self, out: &mut Encoder) -> Result<(), EncodeError> {
        match self {
            Accumulator::Inline(inline) => inline.encode(out)?,
            Accumulator::Values(values) => values.encode(out)?,
            Accumulator::HyperLogLog(sketch) => sketch.encode(out),
        }
        Ok(())
    }

    /// Reads the encoded state into a new accumulator.
    pub(super) fn restore(&mut self, input: &mut Decoder) -> Result<(), DecodeError> {
        match self {
            Accumulator::Inline(inline) => inline.restore(input),
            Accumulator::Values(values) => values.restore(input),
            Accumulator::HyperLogLog(sketch) => sketch.restore(input),
        }
    }
}
