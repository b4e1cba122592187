//! Read plans and their execution.

use bytes::Bytes;
use connect_api::{Schema, SchemaAndValue, Value};
use protocol::Str;

use super::binary::Input;
use crate::format::{Decoder, FormatError};
use crate::model;
use crate::recursion::{self, Unrolled};

/// The read plan and resulting schema for one type.
#[derive(Debug)]
pub(super) struct ReadPlan {
    pub(super) schema: Schema,
    pub(super) step: Step,
}

#[derive(Debug)]
pub(super) enum Step {
    /// The end of an unrolled recursion.
    Placeholder,
    Boolean,
    Integer,
    Float,
    Double,
    String,
    Bytes,
    /// Bytes without a length, as the registry's serializers write a payload whose whole schema is
    /// `bytes`.
    Rest,
    Fixed(usize),
    Enum(Vec<Str>),
    Array(Box<ReadPlan>),
    /// A map or an array of pairs, which have the same encoding.
    Map(Box<(ReadPlan, ReadPlan)>),
    Record(Vec<ReadPlan>),
    /// A union read as its only non-null type. `None` is the null branch.
    Optional(Vec<Option<ReadPlan>>),
    /// A union that is read as a struct. Each branch but null has the index of its field.
    Union(Vec<Option<(usize, ReadPlan)>>),
}

impl AsRef<Schema> for ReadPlan {
    fn as_ref(&self) -> &Schema {
        &self.schema
    }
}

impl ReadPlan {
    pub(super) fn read(&self, input: &mut Input<'_>) -> Result<Value, FormatError> {
        Ok(match &self.step {
            Step::Placeholder => return Err(recursion::too_shallow()),
            Step::Boolean => input.boolean()?,
            Step::Integer => model::integer(self.schema.type_(), input.long()?)?,
            Step::Float => Value::Float32(f32::from_le_bytes(input.array()?)),
            Step::Double => Value::Float64(f64::from_le_bytes(input.array()?)),
            Step::String => input.string()?,
            Step::Bytes => Value::Bytes(input.bytes()?),
            Step::Rest => Value::Bytes(input.rest()),
            Step::Fixed(size) => Value::Bytes(input.fixed(*size)?),
            Step::Enum(symbols) => Value::String(input.one_of(symbols)?.clone()),
            Step::Array(item) => Value::Array(input.items(|input| item.read(input))?),
            Step::Map(pair) => {
                Value::Map(input.items(|input| Ok((pair.0.read(input)?, pair.1.read(input)?)))?)
            }
            Step::Record(fields) => {
                input.budget.take(fields.len())?;
                let mut values = Vec::with_capacity(fields.len());
                for (plan, field) in fields.iter().zip(self.schema.fields()) {
                    values.push(plan.read(input).map_err(|e| e.in_field(&field.name))?);
                }
                model::structure(&self.schema, values)?
            }
            Step::Optional(branches) => match input.one_of(branches)? {
                Some(plan) => plan.read(input)?,
                None => Value::Null,
            },
            Step::Union(branches) => match input.one_of(branches)? {
                Some((member, plan)) => {
                    input.budget.take_sparse(branches.len())?;
                    model::union_of(&self.schema, *member, plan.read(input)?)?
                }
                None => Value::Null,
            },
        })
    }
}

impl Decoder for Unrolled<ReadPlan> {
    fn schema(&self) -> Result<Schema, FormatError> {
        self.fixed_schema().cloned()
    }

    fn decode(&self, payload: &Bytes) -> Result<SchemaAndValue, FormatError> {
        self.with(|plan| {
            Ok(SchemaAndValue::new(plan.schema.clone(), plan.read(&mut Input::new(payload))?))
        })
    }
}
