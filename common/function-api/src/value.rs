//! Arguments and results.

use std::borrow::Cow;

/// The largest integer that a double distinguishes from its neighbours.
pub const MAX_SAFE_INTEGER: u64 = (1 << 53) - 1;

/// An argument, which may borrow from a record, or a result.
#[derive(Clone, Debug, Default, PartialEq)]
pub enum Value<'a> {
    #[default]
    Null,
    Bool(bool),
    Int(i64),
    /// The digits of an integer of any size.
    BigInt(String),
    Double(f64),
    /// Digits without an exponent, such as `-12.50`.
    Decimal(String),
    String(Cow<'a, str>),
    Bytes(Cow<'a, [u8]>),
    /// Nanoseconds since 1970.
    Timestamp(i128),
    List(Vec<Value<'a>>),
    Map(Vec<(Cow<'a, str>, Value<'a>)>),
    /// A decimal or timestamp with an id. If the function returns it unchanged as `dyn`, the result
    /// has the same id, so that the host can restore details such as the time unit.
    Tracked(usize, Box<Value<'a>>),
}

impl Value<'_> {
    /// Returns an `Int` if the number is whole and cannot have been rounded, or else a `Double`.
    pub fn number(number: f64) -> Self {
        let int = number as i64;
        let is_int = int as f64 == number && int.unsigned_abs() <= MAX_SAFE_INTEGER;
        if is_int { Value::Int(int) } else { Value::Double(number) }
    }

    /// Describes the value without quoting it.
    pub fn kind(&self) -> &'static str {
        match self {
            Value::Null => "null",
            Value::Bool(_) => "a bool",
            Value::Int(_) | Value::BigInt(_) => "an integer",
            Value::Double(_) => "a double",
            Value::Decimal(_) => "a decimal",
            Value::String(_) => "a string",
            Value::Bytes(_) => "bytes",
            Value::Timestamp(_) => "a timestamp",
            Value::List(_) => "a list",
            Value::Map(_) => "a map",
            Value::Tracked(_, value) => value.kind(),
        }
    }
}
