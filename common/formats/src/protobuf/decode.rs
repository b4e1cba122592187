//! Read plans and their execution.

use std::collections::HashMap;

use bytes::Bytes;
use connect_api::{Schema, Value};
use protocol::Str;
use protox::prost::encoding::WireType;
use protox::prost_reflect::Kind;

use super::Mapping;
use super::binary::{self, Raw};
use super::logical::Logical;
use crate::format::FormatError;
use crate::limits::ValueBudget;
use crate::{model, recursion};

/// The read plan and resulting schema for one value.
#[derive(Debug)]
pub(super) struct ReadPlan {
    pub(super) schema: Schema,
    pub(super) step: Step,
}

#[derive(Debug)]
pub(super) enum Step {
    /// The end of an unrolled recursion.
    Placeholder,
    Scalar(Kind),
    /// A `uint64` or `fixed64`.
    Unsigned(WireType, Mapping),
    Enum(HashMap<i32, Str>),
    Logical(Logical),
    /// A message whose first field is the value.
    Wrapper(Message),
    Struct(Message),
}

#[derive(Debug, Default)]
pub(super) struct Message {
    /// One for each field of the struct, with its name.
    pub(super) slots: Vec<(String, Slot)>,
    /// Sorted tuples of field number, slot and `oneof` index.
    pub(super) numbers: Vec<(u64, usize, usize)>,
}

#[derive(Debug)]
pub(super) enum Slot {
    /// A singular field and its value when absent.
    One(ReadPlan, Value),
    /// A repeated field and the wire type of its items, which may be packed.
    List(ReadPlan, WireType),
    Map(Message),
    Oneof(Schema, Vec<ReadPlan>),
}

/// Data decoded for a slot so far.
#[derive(Clone)]
enum SlotState {
    Nothing,
    One(usize, Raw),
    /// A message that came in several parts.
    Parts(usize, Vec<u8>),
    Items(Vec<Value>),
    Pairs(Vec<(Value, Value)>),
}

type ReadResult<T = Value> = Result<T, FormatError>;

impl AsRef<Schema> for ReadPlan {
    fn as_ref(&self) -> &Schema {
        &self.schema
    }
}

impl ReadPlan {
    pub(super) fn read(&self, raw: Raw, budget: &ValueBudget) -> ReadResult {
        match (&self.step, raw) {
            (Step::Placeholder, _) => Err(recursion::too_shallow()),
            (Step::Scalar(kind), raw) => binary::read_scalar(kind, self.schema.type_(), raw),
            (Step::Unsigned(expected, mapping), Raw::Number(wire, bits)) if wire == *expected => {
                mapping.read_unsigned(bits)
            }
            (Step::Enum(symbols), Raw::Number(WireType::Varint, bits)) => {
                let unknown = || FormatError::data("the number is not one of the enum's values");
                symbols.get(&(bits as i32)).cloned().map(Value::String).ok_or_else(unknown)
            }
            (Step::Logical(logical), Raw::Bytes(bytes)) => logical.read(&bytes, budget),
            (Step::Wrapper(message), Raw::Bytes(bytes)) => {
                Ok(message.read(&bytes, budget)?.into_iter().next().unwrap_or_default())
            }
            (Step::Struct(message), Raw::Bytes(bytes)) => {
                model::structure(&self.schema, message.read(&bytes, budget)?)
            }
            _ => Err(binary::mismatch()),
        }
    }
}

impl Message {
    fn read(&self, bytes: &Bytes, budget: &ValueBudget) -> ReadResult<Vec<Value>> {
        // Fields that are not set take no bytes, so a wide message may well be short.
        budget.take_sparse(self.numbers.len())?;
        let mut state = vec![SlotState::Nothing; self.slots.len()];
        binary::fields(bytes, |number, raw| {
            let Ok(at) =
                self.numbers.binary_search_by_key(&number, |(field_number, ..)| *field_number)
            else {
                return Ok(());
            };
            let (_, at, member) = self.numbers[at];
            let (name, slot) = &self.slots[at];
            slot.add(&mut state[at], member, raw, budget).map_err(|error| error.in_field(name))
        })?;
        let values = self.slots.iter().zip(state).map(|((name, slot), state)| {
            slot.finish(state, budget).map_err(|error| error.in_field(name))
        });
        values.collect()
    }
}

impl Slot {
    fn add(
        &self,
        state: &mut SlotState,
        member: usize,
        raw: Raw,
        budget: &ValueBudget,
    ) -> ReadResult<()> {
        *state = match (self, std::mem::replace(state, SlotState::Nothing), raw) {
            (Slot::List(item, wire), before, raw) => {
                let mut items =
                    if let SlotState::Items(items) = before { items } else { Vec::new() };
                match raw {
                    Raw::Bytes(packed) if *wire != WireType::LengthDelimited => {
                        let mut rest = &packed[..];
                        while !rest.is_empty() {
                            items
                                .push(item.read(binary::take(&packed, &mut rest, *wire)?, budget)?);
                        }
                    }
                    raw => items.push(item.read(raw, budget)?),
                }
                SlotState::Items(items)
            }
            (Slot::Map(pair), before, Raw::Bytes(bytes)) => {
                let mut pairs =
                    if let SlotState::Pairs(pairs) = before { pairs } else { Vec::new() };
                let mut parts = pair.read(&bytes, budget)?.into_iter();
                pairs.extend(parts.next().zip(parts.next()));
                SlotState::Pairs(pairs)
            }
            (Slot::Map(_), ..) => return Err(binary::mismatch()),
            (_, SlotState::One(at, Raw::Bytes(first)), Raw::Bytes(more))
                if at == member && self.is_message(member) =>
            {
                SlotState::Parts(at, [first, more].concat())
            }
            (_, SlotState::Parts(at, mut parts), Raw::Bytes(more)) if at == member => {
                parts.extend_from_slice(&more);
                SlotState::Parts(at, parts)
            }
            (_, _, raw) => SlotState::One(member, raw),
        };
        Ok(())
    }

    fn is_message(&self, member: usize) -> bool {
        let plan = match self {
            Slot::Oneof(_, members) => &members[member],
            Slot::One(plan, _) | Slot::List(plan, _) => plan,
            Slot::Map(_) => return true,
        };
        !matches!(plan.step, Step::Scalar(_) | Step::Unsigned(..) | Step::Enum(_))
    }

    fn finish(&self, state: SlotState, budget: &ValueBudget) -> ReadResult {
        match (self, state) {
            (_, SlotState::Items(items)) => Ok(Value::Array(items)),
            (_, SlotState::Pairs(pairs)) => Ok(Value::Map(pairs)),
            (_, SlotState::Parts(at, parts)) => {
                self.finish(SlotState::One(at, Raw::Bytes(parts.into())), budget)
            }
            (Slot::One(plan, _), SlotState::One(_, raw)) => plan.read(raw, budget),
            (Slot::Oneof(schema, members), SlotState::One(at, raw)) => {
                model::union_of(schema, at, members[at].read(raw, budget)?)
            }
            (Slot::One(_, absent), _) => Ok(absent.clone()),
            (Slot::List(..), _) => Ok(Value::Array(Vec::new())),
            (Slot::Map(_), _) => Ok(Value::Map(Vec::new())),
            (Slot::Oneof(..), _) => Ok(Value::Null),
        }
    }
}
