//! Accumulators that have no member rows, and so need no store.

use super::plan::{AccumulatorKind, Function, Input};
use super::selection::Selection;
use super::sum::{Sum, too_many_digits};
use crate::{ProcessError, Value};
use bytes::Bytes;
use protocol::{DecodeError, Decoder, EncodeError, Encoder};

pub(super) enum Inline {
    Count(i64),
    Sum(Sum),
    /// Only the selected entries. Cannot retract.
    Selected(Selection, Vec<Bytes>),
}

impl Inline {
    /// Returns `None` for a kind that has members.
    pub(super) fn new(kind: AccumulatorKind) -> Option<Inline> {
        match kind {
            AccumulatorKind::Count => Some(Inline::Count(0)),
            AccumulatorKind::Sum => Some(Inline::Sum(Sum::new())),
            AccumulatorKind::Selected(selection) => Some(Inline::Selected(selection, Vec::new())),
            AccumulatorKind::Sorted | AccumulatorKind::Distinct | AccumulatorKind::HyperLogLog => {
                None
            }
        }
    }

    /// Adds `input` if `sign` is 1, and retracts it if it is -1.
    pub(super) fn update(&mut self, input: &Input, sign: i64) -> Result<(), ProcessError> {
        match self {
            Inline::Count(count) => *count += sign,
            Inline::Sum(sum) => sum.add(&input.value, sign)?,
            Inline::Selected(selection, selected) => selection.offer(selected, &input.encoded, 1),
        }
        Ok(())
    }

    /// Adds the values of `other`, which count as having arrived later.
    pub(super) fn merge(&mut self, other: &Inline) -> Result<(), ProcessError> {
        match (self, other) {
            (Inline::Count(count), Inline::Count(other)) => *count += other,
            (Inline::Sum(sum), Inline::Sum(other)) => sum.merge(other)?,
            (Inline::Selected(selection, selected), Inline::Selected(_, other)) => {
                other.iter().for_each(|entry| selection.offer(selected, entry, 1));
            }
            _ => unreachable!("the accumulators of a column have one kind"),
        }
        Ok(())
    }

    pub(super) fn result(&self, function: Function) -> Result<Value, ProcessError> {
        match (self, function) {
            (Inline::Count(count), _) => Ok(Value::Int(*count)),
            (Inline::Sum(sum), Function::Average) => sum.average().ok_or_else(too_many_digits),
            (Inline::Sum(sum), _) => sum.total().ok_or_else(too_many_digits),
            (Inline::Selected(selection, selected), _) => Ok(selection.result(selected)?),
        }
    }

    pub(super) fn size_bytes(&self) -> usize {
        let entries = if let Inline::Selected(_, selected) = self { &selected[..] } else { &[] };
        size_of::<Inline>() + entries.iter().map(Bytes::len).sum::<usize>()
    }

    pub(super) fn encode(&self, out: &mut Encoder) -> Result<(), EncodeError> {
        match self {
            Inline::Count(count) => out.varlong(*count),
            Inline::Sum(sum) => sum.encode(out)?,
            Inline::Selected(_, selected) => {
                out.array_len(selected.len(), true)?;
                selected.iter().try_for_each(|entry| out.bytes(entry, true))?;
            }
        }
        Ok(())
    }

    /// Reads the encoded state into a new accumulator.
    pub(super) fn restore(&mut self, input: &mut Decoder) -> Result<(), DecodeError> {
        match self {
            Inline::Count(count) => *count = input.varlong()?,
            Inline::Sum(sum) => *sum = Sum::decode(input)?,
            Inline::Selected(_, selected) => {
                *selected = input.array(true, 1, |input| input.bytes(true))?;
            }
        }
        Ok(())
    }
}
