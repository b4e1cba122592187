//! Connect schema helpers shared by all formats.

use connect_api::{Schema, Struct, Type, Value};
use serde_json::{Map, Value as Json};

use crate::format::FormatError;

/// Schema parameter for a decimal's precision.
pub(crate) const PRECISION: &str = "connect.decimal.precision";

/// The schema of an array's items or of a map's values.
pub(crate) fn items(schema: &Schema) -> Result<&Schema, FormatError> {
    schema.value_schema().ok_or_else(|| FormatError::schema("the type of the items is missing"))
}

pub(crate) fn keys(schema: &Schema) -> Result<&Schema, FormatError> {
    schema.key_schema().ok_or_else(|| FormatError::schema("the type of the keys is missing"))
}

/// Whether every value of a schema is text, as the keys of Avro's maps and of JSON's objects are.
pub(crate) fn is_text(schema: &Schema) -> bool {
    schema.type_() == Type::String && !schema.is_optional()
}

/// Returns an enum's symbols: the parameters whose names are prefixed by `parameter`.
pub(crate) fn symbols<'a>(schema: &'a Schema, parameter: &str) -> Vec<&'a str> {
    let names = schema.parameters().keys();
    names.filter_map(|name| name.strip_prefix(parameter)?.strip_prefix('.')).collect()
}

/// The parameters that a schema's attribute `connect.parameters` holds.
pub(crate) fn declared_parameters(
    attributes: &Map<String, Json>,
) -> impl Iterator<Item = (&String, String)> {
    let declared = attributes.get("connect.parameters").and_then(Json::as_object);
    declared.into_iter().flatten().map(|(name, value)| (name, text_of(value)))
}

/// A string without its quotes, and anything else as JSON.
pub(crate) fn text_of(json: &Json) -> String {
    json.as_str().map_or_else(|| json.to_string(), str::to_owned)
}

pub(crate) fn int(attributes: &Map<String, Json>, name: &str) -> Option<i32> {
    attributes.get(name)?.as_i64()?.try_into().ok()
}

pub(crate) fn structure(schema: &Schema, values: Vec<Value>) -> Result<Value, FormatError> {
    Struct::new(schema.clone(), values).map(Value::Struct).map_err(FormatError::data)
}

/// Builds a union value. Connect has no unions, so this is a struct with one field per member and
/// one field set.
pub(crate) fn union_of(schema: &Schema, member: usize, value: Value) -> Result<Value, FormatError> {
    let mut values = vec![Value::Null; schema.fields().len()];
    if let Some(field) = values.get_mut(member) {
        *field = value;
    }
    structure(schema, values)
}

/// The member of a union that is set.
pub(crate) fn member(union: &Struct) -> Option<(usize, &Value)> {
    union.values().iter().enumerate().find(|(_, value)| !value.is_null())
}

pub(crate) fn integer(type_: Type, number: i64) -> Result<Value, FormatError> {
    let value = match type_ {
        Type::Int8 => number.try_into().map(Value::Int8),
        Type::Int16 => number.try_into().map(Value::Int16),
        Type::Int32 => number.try_into().map(Value::Int32),
        _ => Ok(Value::Int64(number)),
    };
    value.map_err(|_| FormatError::data(format!("the number is too large for an {type_}")))
}

pub(crate) fn as_integer(value: &Value) -> Option<i64> {
    match *value {
        Value::Int8(number) => Some(number.into()),
        Value::Int16(number) => Some(number.into()),
        Value::Int32(number) => Some(number.into()),
        Value::Int64(number) => Some(number),
        _ => None,
    }
}

/// For formats that cannot write a value without a schema.
pub(crate) fn required(schema: Option<&Schema>) -> Result<&Schema, FormatError> {
    schema.ok_or_else(|| FormatError::schema("the value has no schema; use JsonConverter for it"))
}

/// Returns the number of values that a copy creates.
pub(crate) fn count(value: &Value) -> usize {
    1 + match value {
        Value::Array(items) => items.iter().map(count).sum(),
        Value::Map(pairs) => pairs.iter().map(|(key, value)| count(key) + count(value)).sum(),
        Value::Struct(record) => record.values().iter().map(count).sum(),
        _ => 0,
    }
}
