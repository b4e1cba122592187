//! Converts Connect's values to arguments.

use std::borrow::Cow;

use connect_api::{Schema, Value, logical};
use function_api::{Mismatch, Value as External};

use crate::{NANOS_PER_DAY, NANOS_PER_MILLI};

pub(crate) fn convert<'a>(
    value: &'a Value,
    schema: Option<&Schema>,
) -> Result<External<'a>, Mismatch> {
    let element = |value| convert(value, schema.and_then(Schema::value_schema));
    Ok(match (value, schema.and_then(Schema::name)) {
        (Value::Int32(days), Some(logical::DATE)) => {
            External::Timestamp(i128::from(*days) * NANOS_PER_DAY)
        }
        (Value::Int64(millis), Some(logical::TIMESTAMP)) => {
            External::Timestamp(i128::from(*millis) * NANOS_PER_MILLI)
        }
        (Value::Bytes(unscaled), Some(logical::DECIMAL)) => {
            let scale = schema.and_then(logical::decimal_scale);
            let digits = scale.and_then(|scale| logical::decimal_to_string(unscaled, scale));
            External::Decimal(digits.ok_or_else(|| Mismatch::new("a decimal", "malformed"))?)
        }
        (Value::Null, _) => External::Null,
        (Value::Boolean(value), _) => External::Bool(*value),
        (Value::Int8(int), _) => External::Int((*int).into()),
        (Value::Int16(int), _) => External::Int((*int).into()),
        (Value::Int32(int), _) => External::Int((*int).into()),
        (Value::Int64(int), _) => External::Int(*int),
        (Value::Float32(float), _) => External::Double((*float).into()),
        (Value::Float64(double), _) => External::Double(*double),
        (Value::String(text), _) => External::String(text.as_str().into()),
        (Value::Bytes(bytes), _) => External::Bytes(Cow::Borrowed(bytes)),
        (Value::Array(items), _) => {
            External::List(items.iter().map(element).collect::<Result<_, _>>()?)
        }
        (Value::Map(entries), _) => {
            let entries = entries.iter().map(|(key, value)| match key {
                Value::String(name) => Ok((name.as_str().into(), element(value)?)),
                _ => Err(Mismatch::new("a map with string keys", "a map with other keys")),
            });
            External::Map(entries.collect::<Result<_, _>>()?)
        }
        (Value::Struct(record), _) => {
            let mut entries = Vec::new();
            for (field, value) in record.schema().fields().iter().zip(record.values()) {
                let value = convert(value, Some(&field.schema))
                    .map_err(|error| error.within(&field.name).within("."))?;
                entries.push((field.name.as_str().into(), value));
            }
            External::Map(entries)
        }
    })
}
