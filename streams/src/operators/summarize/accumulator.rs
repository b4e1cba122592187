//! The state of one column in one group.

use super::entry;
use super::hyperloglog::HyperLogLog;
use super::multiset::Multiset;
use super::plan::{AccumulatorKind, Column, Function, Input};
use super::selection::Selection;
use super::sum::{Sum, too_many_digits};
use super::transaction::{Members, Transaction};
use crate::{ProcessError, Value};
use bytes::Bytes;
use protocol::{DecodeError, Decoder, EncodeError, Encoder};

pub(super) enum Accumulator {
    Count(i64),
    Sum(Sum),
    /// Only the selected entries. Cannot retract.
    Selected(Selection, Vec<Bytes>),
    /// All values. If they are sorted, each output has a cursor.
    Values(Multiset),
    /// Cannot retract.
    HyperLogLog(HyperLogLog),
}

impl Accumulator {
    pub(super) fn new(column: &Column, members: Members) -> Accumulator {
        match column.kind {
            AccumulatorKind::Count => Accumulator::Count(0),
            AccumulatorKind::Sum => Accumulator::Sum(Sum::new()),
            AccumulatorKind::Selected(selection) => Accumulator::Selected(selection, Vec::new()),
            AccumulatorKind::Sorted => {
                Accumulator::Values(Multiset::new(members, column.outputs.len()))
            }
            AccumulatorKind::Distinct => Accumulator::Values(Multiset::new(members, 0)),
            AccumulatorKind::HyperLogLog => Accumulator::HyperLogLog(HyperLogLog::new(members)),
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
            Accumulator::Count(count) => *count += sign,
            Accumulator::Sum(sum) => sum.add(&input.value, sign)?,
            Accumulator::Selected(selection, selected) => {
                selection.offer(selected, &input.encoded, 1);
            }
            Accumulator::Values(values) => values.add(rows, &input.encoded, sign)?,
            Accumulator::HyperLogLog(sketch) => sketch.add(rows, &input.encoded)?,
        }
        Ok(())
    }

    pub(super) fn merge(
        &mut self,
        rows: &mut Transaction<'_>,
        other: &Accumulator,
    ) -> Result<(), ProcessError> {
        match (self, other) {
            (Accumulator::Count(count), Accumulator::Count(other)) => *count += other,
            (Accumulator::Sum(sum), Accumulator::Sum(other)) => sum.merge(other)?,
            (Accumulator::Selected(selection, selected), Accumulator::Selected(_, other)) => {
                other.iter().for_each(|entry| selection.offer(selected, entry, 1));
            }
            (Accumulator::Values(values), Accumulator::Values(other)) => {
                values.merge(rows, other)?;
            }
            (Accumulator::HyperLogLog(sketch), Accumulator::HyperLogLog(other)) => {
                sketch.merge(rows, other)?;
            }
            _ => unreachable!("the accumulators of a column have one kind"),
        }
        Ok(())
    }

    /// Returns the value of the column's output with the index `output`.
    pub(super) fn result(
        &mut self,
        rows: &mut Transaction<'_>,
        output: usize,
        function: Function,
    ) -> Result<Value, ProcessError> {
        match (self, function) {
            (Accumulator::Count(count), _) => Ok(Value::Int(*count)),
            (Accumulator::Sum(sum), Function::Average) => sum.average().ok_or_else(too_many_digits),
            (Accumulator::Sum(sum), _) => sum.total().ok_or_else(too_many_digits),
            (Accumulator::Selected(selection, selected), _) => Ok(selection.result(selected)?),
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
            Accumulator::Count(count) => out.varlong(*count),
            Accumulator::Sum(sum) => sum.encode(out)?,
            Accumulator::Selected(_, selected) => {
                out.array_len(selected.len(), true)?;
                selected.iter().try_for_each(|entry| out.bytes(entry, true))?;
            }
            Accumulator::Values(values) => values.encode(out)?,
            Accumulator::HyperLogLog(sketch) => sketch.encode(out),
        }
        Ok(())
    }

    /// Reads the encoded state into a new accumulator.
    pub(super) fn restore(&mut self, input: &mut Decoder) -> Result<(), DecodeError> {
        match self {
            Accumulator::Count(count) => *count = input.varlong()?,
            Accumulator::Sum(sum) => *sum = Sum::decode(input)?,
            Accumulator::Selected(_, selected) => {
                *selected = input.array(true, 1, |input| input.bytes(true))?;
            }
            Accumulator::Values(values) => values.restore(input)?,
            Accumulator::HyperLogLog(sketch) => sketch.restore(input)?,
        }
        Ok(())
    }
}
