//! Converts Streams scalars to Connect types.

use connect_api::{Schema, Type, Value as Data, base64, logical};
use protocol::TextKind;
use streams::Value;

#[derive(Debug, thiserror::Error)]
pub(crate) enum ScalarError {
    #[error("the number is out of the range of {0}")]
    OutOfRange(Type),
    #[error("the number does not fit {0}")]
    NotRepresentable(Type),
    #[error("the text is not a time such as 2009-02-13T23:31:30Z")]
    NotTimestamp,
    #[error("the text for bytes is not Base64")]
    NotBase64,
    #[error("it is not a number with at most {0} digits after the point")]
    NotDecimal(i32),
    #[error("it is {0}, and the schema has {1}")]
    WrongType(streams::Type, Type),
}

pub(crate) fn scalar(value: &Value, schema: &Schema) -> Result<Data, ScalarError> {
    let type_ = schema.type_();
    if let Some(scale) = logical::decimal_scale(schema) {
        return decimal(value, scale);
    }
    let out_of_range = || ScalarError::OutOfRange(type_);
    match (value, type_) {
        (Value::Bool(flag), Type::Boolean) => Ok(Data::Boolean(*flag)),
        (Value::Int(int), Type::Int8) => {
            (*int).try_into().map(Data::Int8).map_err(|_| out_of_range())
        }
        (Value::Int(int), Type::Int16) => {
            (*int).try_into().map(Data::Int16).map_err(|_| out_of_range())
        }
        (Value::Int(int), Type::Int32) => {
            (*int).try_into().map(Data::Int32).map_err(|_| out_of_range())
        }
        (Value::Int(int), Type::Int64) => Ok(Data::Int64(*int)),
        (Value::Int(int), Type::Float32 | Type::Float64) => {
            scalar(&Value::Double(*int as f64), schema)
        }
        (Value::Double(double), Type::Float64) => Ok(Data::Float64(*double)),
        (Value::Double(double), Type::Float32) => {
            let float = *double as f32;
            let is_in_range = float.is_finite() || !double.is_finite();
            is_in_range.then_some(Data::Float32(float)).ok_or_else(out_of_range)
        }
        (Value::String(digits), _) if digits.kind() == TextKind::Number => match type_ {
            Type::Float32 | Type::Float64 => {
                scalar(&Value::Double(digits.parse().map_err(|_| out_of_range())?), schema)
            }
            _ => Err(ScalarError::NotRepresentable(type_)),
        },
        (Value::String(text), Type::String) => Ok(Data::String(text.clone())),
        (Value::String(text), Type::Int64) if schema.name() == Some(logical::TIMESTAMP) => {
            let time = text.parse().map_err(|_| ScalarError::NotTimestamp)?;
            Ok(Data::Int64(jiff::Timestamp::as_millisecond(time)))
        }
        (Value::String(text), Type::Bytes) => {
            let bytes = base64::decode(text).ok_or(ScalarError::NotBase64)?;
            Ok(Data::Bytes(bytes.into()))
        }
        (Value::Bytes(bytes), Type::Bytes) => Ok(Data::Bytes(bytes.clone())),
        _ => Err(ScalarError::WrongType(value.type_of(), type_)),
    }
}

/// Never rounds.
fn decimal(value: &Value, scale: i32) -> Result<Data, ScalarError> {
    let unscaled = match value {
        Value::String(digits) => logical::decimal_from_str(digits, scale),
        Value::Int(int) => logical::decimal_from_str(&int.to_string(), scale),
        Value::Double(double) => logical::decimal_from_str(&double.to_string(), scale),
        _ => None,
    };
    unscaled.map(|bytes| Data::Bytes(bytes.into())).ok_or(ScalarError::NotDecimal(scale))
}
