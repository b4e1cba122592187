//! Casts values using Java's rules.

use connect_api::logical::{TIME, decimal_scale, decimal_to_string};
use connect_api::{DataError, Schema, Type, Value, base64, number_text};

use crate::java::date::iso;
use crate::java::number::{from_decimal, from_float, from_long, parse};
use crate::structs::kind;
use crate::times::{self, MS_PER_DAY};

pub(super) const TARGETS: [Type; 8] = [
    Type::Int8,
    Type::Int16,
    Type::Int32,
    Type::Int64,
    Type::Float32,
    Type::Float64,
    Type::Boolean,
    Type::String,
];

pub(super) fn cast(schema: Option<&Schema>, value: Value, to: Type) -> Result<Value, DataError> {
    let from = kind(&value);
    let cast = match (value, to) {
        (Value::Null, _) => Some(Value::Null),
        (text @ Value::String(_), Type::String) => Some(text),
        (value, Type::String) => text(schema, &value).map(|text| Value::String(text.into())),
        (Value::Int8(number), _) => from_long(number.into(), to),
        (Value::Int16(number), _) => from_long(number.into(), to),
        (Value::Int32(number), _) => from_long(number.into(), to),
        (Value::Int64(number), _) => from_long(number, to),
        (Value::Float32(number), _) => from_float(number.into(), to),
        (Value::Float64(number), _) => from_float(number, to),
        (Value::Boolean(value), _) => from_long(value.into(), to),
        (Value::String(text), _) => parse(&text, to),
        (Value::Bytes(unscaled), _) => schema
            .and_then(decimal_scale)
            .and_then(|scale| from_decimal(&decimal_to_string(&unscaled, scale)?, to)),
        _ => None,
    };
    cast.ok_or_else(|| DataError::new(format!("cannot cast this {from} to {to}")))
}

fn text(schema: Option<&Schema>, value: &Value) -> Option<String> {
    if let Some(ms) = times::to_ms(schema, value) {
        let is_time = schema.and_then(Schema::name) == Some(TIME);
        return Some(match (is_time, ms % MS_PER_DAY) {
            (true, _) => iso::TIME.write(ms),
            (false, 0) => iso::DATE.write(ms),
            (false, _) => iso::TIMESTAMP.write(ms),
        });
    }
    Some(match value {
        Value::Int8(number) => number.to_string(),
        Value::Int16(number) => number.to_string(),
        Value::Int32(number) => number.to_string(),
        Value::Int64(number) => number.to_string(),
        Value::Float32(number) => number_text::float32(*number),
        Value::Float64(number) => number_text::float64(*number),
        Value::Boolean(value) => value.to_string(),
        Value::Bytes(bytes) => match schema.and_then(decimal_scale) {
            Some(scale) => number_text::decimal(bytes, scale)?,
            None => base64::encode(bytes),
        },
        _ => return None,
    })
}
