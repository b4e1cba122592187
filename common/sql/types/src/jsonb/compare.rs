//! Ordering and containment.
//!
//! Values of different kinds are ordered by [`Rank`]. Arrays and objects are ordered by their
//! length, and then by their items in storage order, each key before its value.

use std::cmp::Ordering;

use super::{Jsonb, Value};
use crate::{Datum, Error, Order, Result, SqlState, key};

/// The number of comparisons that a containment test may need. For arrays it is quadratic.
const MAX_CONTAINMENT_STEPS: u32 = 100_000_000;

/// The kinds of values in ascending order. The numbers are part of the stored format of keys.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    /// PostgreSQL sorts an empty array first, but only if it is the whole value.
    EmptyRootArray = 0,
    Null = 1,
    String = 2,
    Number = 3,
    Bool = 4,
    Array = 5,
    Object = 6,
}

impl Jsonb {
    /// Compares two values as `ORDER BY` does.
    pub fn sql_cmp(&self, other: &Self) -> Ordering {
        self.root_rank().cmp(&other.root_rank()).then_with(|| self.nested_cmp(other))
    }

    /// Appends a prefix-free encoding whose bytes compare as [`Jsonb::sql_cmp`] does.
    ///
    /// This is a stored format. A value is one byte for its kind, followed by the key encoding of a
    /// scalar, or by a length of four big-endian bytes and the items.
    pub fn encode_key(&self, out: &mut Vec<u8>) {
        out.push(self.root_rank() as u8);
        self.encode_content(out);
    }

    /// Returns the result of `self @> other`.
    ///
    /// # Errors
    /// If the test needs too many comparisons.
    pub fn contains(&self, other: &Self) -> Result<bool> {
        let mut remaining_steps = MAX_CONTAINMENT_STEPS;
        match self.value() {
            // Only at the root does an array contain a scalar that is not in an array.
            Value::Array(elements) if other.is_scalar() => {
                any_contains(elements, other, &mut remaining_steps)
            }
            _ => self.nested_contains(other, &mut remaining_steps),
        }
    }

    fn rank(&self) -> Rank {
        match self.value() {
            Value::Null => Rank::Null,
            Value::String(_) => Rank::String,
            Value::Number(_) => Rank::Number,
            Value::Bool(_) => Rank::Bool,
            Value::Array(_) => Rank::Array,
            Value::Object(_) => Rank::Object,
        }
    }

    fn root_rank(&self) -> Rank {
        match self.value() {
            Value::Array(elements) if elements.is_empty() => Rank::EmptyRootArray,
            _ => self.rank(),
        }
    }

    fn nested_cmp(&self, other: &Self) -> Ordering {
        match (self.value(), other.value()) {
            (Value::String(left), Value::String(right)) => left.cmp(right),
            (Value::Number(left), Value::Number(right)) => left.sql_cmp(right),
            (Value::Bool(left), Value::Bool(right)) => left.cmp(right),
            (Value::Array(left), Value::Array(right)) => {
                compare_items(left, right, Self::nested_cmp)
            }
            (Value::Object(left), Value::Object(right)) => {
                compare_items(left, right, |(left_key, left), (right_key, right)| {
                    left_key.cmp(right_key).then_with(|| left.nested_cmp(right))
                })
            }
            _ => self.rank().cmp(&other.rank()),
        }
    }

    fn encode_content(&self, out: &mut Vec<u8>) {
        let encode_scalar =
            |datum: Datum, out: &mut Vec<u8>| key::encode(&datum, Order::ASCENDING, out);
        // The size limit keeps lengths far below 2^32.
        let encode_length = |length: usize| (length as u32).to_be_bytes();
        match self.value() {
            Value::Null => {}
            Value::String(text) => encode_scalar(Datum::Text(text.clone()), out),
            Value::Number(number) => encode_scalar(Datum::Numeric(number.clone()), out),
            Value::Bool(value) => encode_scalar(Datum::Bool(*value), out),
            Value::Array(elements) => {
                out.extend(encode_length(elements.len()));
                for element in elements {
                    out.push(element.rank() as u8);
                    element.encode_content(out);
                }
            }
            Value::Object(members) => {
                out.extend(encode_length(members.len()));
                for (key, value) in members {
                    encode_scalar(Datum::Text(key.clone()), out);
                    out.push(value.rank() as u8);
                    value.encode_content(out);
                }
            }
        }
    }

    fn nested_contains(&self, other: &Self, remaining_steps: &mut u32) -> Result<bool> {
        *remaining_steps = remaining_steps.checked_sub(1).ok_or_else(too_many_steps)?;
        match (self.value(), other.value()) {
            (Value::Array(elements), Value::Array(required)) => {
                for element in required {
                    if !any_contains(elements, element, remaining_steps)? {
                        return Ok(false);
                    }
                }
                Ok(true)
            }
            (Value::Object(_), Value::Object(required)) => {
                for (key, required_value) in required {
                    let Some(value) = self.get(key) else { return Ok(false) };
                    if !value.nested_contains(required_value, remaining_steps)? {
                        return Ok(false);
                    }
                }
                Ok(true)
            }
            _ => Ok(self.nested_cmp(other).is_eq()),
        }
    }
}

fn compare_items<T>(left: &[T], right: &[T], compare: fn(&T, &T) -> Ordering) -> Ordering {
    left.len().cmp(&right.len()).then_with(|| {
        let mut orderings = left.iter().zip(right).map(|(left, right)| compare(left, right));
        orderings.find(|ordering| ordering.is_ne()).unwrap_or(Ordering::Equal)
    })
}

fn any_contains(elements: &[Jsonb], required: &Jsonb, remaining_steps: &mut u32) -> Result<bool> {
    for element in elements {
        if element.nested_contains(required, remaining_steps)? {
            return Ok(true);
        }
    }
    Ok(false)
}

fn too_many_steps() -> Error {
    let message = format!("a jsonb containment test exceeds {MAX_CONTAINMENT_STEPS} comparisons");
    Error::new(SqlState::ProgramLimitExceeded, message)
}
