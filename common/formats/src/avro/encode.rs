//! Write plans and their execution.

use std::collections::HashMap;

use connect_api::Value;

use super::attributes::MAX_FIXED_BYTES;
use super::binary::{put_bytes, put_items, put_long, put_size};
use crate::format::{Encoder, FormatError};
use crate::model;

/// The write plan for one schema.
#[derive(Debug)]
pub(super) struct WritePlan {
    /// The encoding of null: a union branch or a default.
    pub(super) null: Option<Vec<u8>>,
    /// The branch of a union that other values are written in.
    pub(super) branch: Option<usize>,
    pub(super) step: Step,
}

#[derive(Debug)]
pub(super) enum Step {
    Boolean,
    Integer,
    Float,
    Double,
    /// A length-prefixed string or bytes.
    Sized,
    /// See [`super::decode::Step::Rest`].
    Rest,
    Fixed {
        size: usize,
        decimal: bool,
    },
    Enum(HashMap<String, usize>),
    Array(Box<WritePlan>),
    /// A map or an array of pairs, which have the same encoding.
    Map(Box<(WritePlan, WritePlan)>),
    Record(Vec<Source>),
    /// A struct representing a union, with one plan per field.
    Union(Vec<WritePlan>),
    /// A member of a union that the schema has no branch for.
    Rejected(FormatError),
}

#[derive(Debug)]
pub(super) enum Source {
    Field(usize, WritePlan),
    Default(Vec<u8>),
}

impl From<Step> for WritePlan {
    fn from(step: Step) -> WritePlan {
        WritePlan { null: None, branch: None, step }
    }
}

impl Encoder for WritePlan {
    fn encode(&self, value: &Value, out: &mut Vec<u8>) -> Result<(), FormatError> {
        let unexpected = || FormatError::unexpected(value);
        if value.is_null() {
            out.extend_from_slice(self.null.as_ref().ok_or_else(unexpected)?);
            return Ok(());
        }
        if let Some(branch) = self.branch {
            put_size(out, branch);
        }
        let integer = || model::as_integer(value).ok_or_else(unexpected);
        match (&self.step, value) {
            (Step::Boolean, Value::Boolean(flag)) => out.push((*flag).into()),
            (Step::Integer, _) => put_long(out, integer()?),
            (Step::Float, Value::Float32(number)) => out.extend(number.to_le_bytes()),
            (Step::Float, _) => out.extend((integer()? as f32).to_le_bytes()),
            (Step::Double, Value::Float64(number)) => out.extend(number.to_le_bytes()),
            (Step::Double, Value::Float32(number)) => out.extend(f64::from(*number).to_le_bytes()),
            (Step::Double, _) => out.extend((integer()? as f64).to_le_bytes()),
            (Step::Sized, Value::String(text)) => put_bytes(out, text.as_bytes()),
            (Step::Sized, Value::Bytes(bytes)) => put_bytes(out, bytes),
            (Step::Rest, Value::String(text)) => out.extend_from_slice(text.as_bytes()),
            (Step::Rest, Value::Bytes(bytes)) => out.extend_from_slice(bytes),
            (Step::Fixed { size, decimal }, Value::Bytes(bytes)) => {
                put_fixed(out, bytes, *size, *decimal)?;
            }
            (Step::Enum(symbols), Value::String(text)) => {
                let unknown = || FormatError::data("the string is not one of the enum's symbols");
                put_size(out, *symbols.get(text.as_str()).ok_or_else(unknown)?);
            }
            (Step::Array(item), Value::Array(items)) => {
                put_items(out, items, |value, out| item.encode(value, out))?;
            }
            (Step::Map(pair), Value::Map(pairs)) => put_items(out, pairs, |(key, value), out| {
                pair.0.encode(key, out)?;
                pair.1.encode(value, out)
            })?,
            (Step::Record(sources), Value::Struct(record)) => {
                for source in sources {
                    match source {
                        Source::Default(bytes) => out.extend_from_slice(bytes),
                        Source::Field(index, plan) => plan
                            .encode(record.values().get(*index).ok_or_else(unexpected)?, out)
                            .map_err(|e| e.in_field(&record.schema().fields()[*index].name))?,
                    }
                }
            }
            (Step::Union(members), Value::Struct(union)) => match model::member(union) {
                Some((at, value)) => members.get(at).ok_or_else(unexpected)?.encode(value, out)?,
                None => self.encode(&Value::Null, out)?,
            },
            (Step::Rejected(error), _) => return Err(error.clone()),
            _ => return Err(unexpected()),
        }
        Ok(())
    }
}

/// A decimal may be shorter than `size`: its sign is extended.
pub(super) fn put_fixed(
    out: &mut Vec<u8>,
    bytes: &[u8],
    size: usize,
    decimal: bool,
) -> Result<(), FormatError> {
    match size.checked_sub(bytes.len()) {
        Some(0) => {}
        Some(padding) if decimal && size <= MAX_FIXED_BYTES => {
            let is_negative = bytes.first().is_some_and(|first| *first >= 0x80);
            out.extend(std::iter::repeat_n(if is_negative { 0xff } else { 0 }, padding));
        }
        _ => {
            let reason = format!("{} bytes do not fit a fixed of {size}", bytes.len());
            return Err(FormatError::data(reason));
        }
    }
    out.extend_from_slice(bytes);
    Ok(())
}
