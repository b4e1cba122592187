//! Literals of embedded tests as keys and values.

use crate::{Format, FormatError, Type, Value};
use serde_json::Value as Json;

#[derive(Debug, thiserror::Error)]
pub(super) enum LiteralError {
    #[error("{0} is not a string; write \"{0}\"")]
    NotString(Json),
    #[error("{0} is not an int")]
    NotInt(Json),
    #[error("{0} is not a {1}")]
    WrongType(Json, String),
    #[error(transparent)]
    Json(#[from] serde_json::Error),
    #[error(transparent)]
    Format(#[from] FormatError),
}

/// Converts `literal` to the topic's type.
pub(super) fn typed(literal: Option<&Json>, format: &Format) -> Result<Value, LiteralError> {
    let name = format.to_string();
    of_type(literal.unwrap_or(&Json::Null), &format.type_of(), &name)
}

/// Returns `value` as a consumer would read it, with floats rounded and schema defaults applied.
pub(super) fn round_trip(value: Value, format: &Format) -> Value {
    if format.is_plain() {
        return value;
    }
    format.write(&value).and_then(|bytes| format.read(bytes.as_ref())).unwrap_or(value)
}

/// `name` is the format's name.
fn of_type(literal: &Json, ty: &Type, name: &str) -> Result<Value, LiteralError> {
    let value = match (ty, literal) {
        (_, Json::Null) => Some(Value::Null),
        (Type::String, Json::String(text)) => Some(Value::text(text)),
        (Type::Int, Json::Number(number)) => number.as_i64().map(Value::Int),
        (Type::Double, Json::Number(number)) => number.as_f64().map(Value::Double),
        (Type::Bool, Json::Bool(value)) => Some(Value::Bool(*value)),
        (Type::Bytes, Json::String(text)) => Some(Value::Bytes(text.clone().into())),
        (Type::List(ty), Json::Array(elements)) => {
            let name = name.strip_prefix("list(").unwrap_or(name).trim_end_matches(')');
            let elements = elements.iter().map(|element| of_type(element, ty, name));
            Some(Value::list(elements.collect::<Result<_, _>>()?))
        }
        (Type::Dyn | Type::Map(_), literal) => Some(serde_json::from_value(literal.clone())?),
        _ => None,
    };
    value.ok_or_else(|| match name {
        "string" => LiteralError::NotString(literal.clone()),
        "int" => LiteralError::NotInt(literal.clone()),
        _ => LiteralError::WrongType(literal.clone(), name.to_owned()),
    })
}
