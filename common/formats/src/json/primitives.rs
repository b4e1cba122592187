//! Parses numbers, strings and bytes from JSON.

use std::borrow::Cow;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use connect_api::{Type, Value, logical};
use protocol::Str;

use super::text::{BOOLEAN, NUMBER, Text};
use crate::format::FormatError;
use crate::limits::ValueBudget;
use crate::model;

/// An `f64` represents all integers up to this value exactly.
const MAX_EXACT_INTEGER: f64 = (1u64 << 53) as f64;

/// The bytes that every [`Text`] of a record is a part of.
pub(super) struct Payload<'a> {
    bytes: &'a Bytes,
    pub(super) budget: ValueBudget,
}

impl Payload<'_> {
    pub(super) fn new(bytes: &Bytes) -> Payload<'_> {
        Payload { bytes, budget: ValueBudget::for_bytes(bytes.len()) }
    }

    pub(super) fn primitive(
        &self,
        type_: Type,
        scale: Option<i32>,
        text: Text<'_>,
    ) -> Result<Value, FormatError> {
        match (type_, scale) {
            (Type::Boolean, _) => Ok(Value::Boolean(text.expect(BOOLEAN)? == "true")),
            (Type::String, _) => self.string(text),
            (Type::Bytes, Some(scale)) if text.kind() == NUMBER => self.decimal(text.0, scale),
            (Type::Bytes, _) => match STANDARD.decode(&*text.string()?) {
                Ok(bytes) => Ok(Value::Bytes(bytes.into())),
                Err(_) => Err(FormatError::data("the string is not Base64")),
            },
            (Type::Float32, _) => float(text).map(Value::Float32),
            (Type::Float64, _) => float(text).map(Value::Float64),
            _ => model::integer(type_, integer(text.expect(NUMBER)?)?),
        }
    }

    pub(super) fn string(&self, text: Text<'_>) -> Result<Value, FormatError> {
        Ok(Value::String(match text.string()? {
            Cow::Borrowed(plain) => {
                Str::from_utf8(self.bytes.slice_ref(plain.as_bytes())).map_err(FormatError::data)?
            }
            Cow::Owned(unescaped) => unescaped.into(),
        }))
    }

    fn decimal(&self, digits: &str, scale: i32) -> Result<Value, FormatError> {
        let incompatible =
            || FormatError::data(format!("the number is not a decimal of scale {scale}"));
        let unscaled = logical::decimal_from_str(digits, scale).ok_or_else(incompatible)?;
        self.budget.take_for_decimal(unscaled.len())?;
        Ok(Value::Bytes(unscaled.into()))
    }
}

/// JSON Schema counts `1.0` and `1e3` as integers.
fn integer(digits: &str) -> Result<i64, FormatError> {
    let is_whole = |number: &f64| number.fract() == 0.0 && number.abs() < MAX_EXACT_INTEGER;
    let number = digits.parse().ok().or_else(|| Some(digits.parse().ok().filter(is_whole)? as i64));
    number.ok_or_else(|| FormatError::data("the number is not a 64-bit integer"))
}

fn float<T: std::str::FromStr>(text: Text<'_>) -> Result<T, FormatError> {
    let digits = match text.0 {
        "\"NaN\"" | "\"Infinity\"" | "\"-Infinity\"" => text.0.trim_matches('"'),
        _ => text.expect(NUMBER)?,
    };
    digits.parse().map_err(|_| FormatError::data("the number is malformed"))
}
