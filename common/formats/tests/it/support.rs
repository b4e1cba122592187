//! Helpers for format tests.

use bytes::Bytes;
use connect_api::{Schema, SchemaAndValue, Struct, Value};
use connect_formats::format::{Definition, Fit, Format, FormatError};
use serde_json::{Value as Json, json};

pub(crate) fn record(schema: &Schema, values: impl Into<Vec<Value>>) -> Value {
    Value::Struct(Struct::new(schema.clone(), values.into()).unwrap())
}

/// Encodes a value with the schema that the format generates for it.
pub(crate) fn write(format: &dyn Format, schema: &Schema, value: &Value) -> (String, Vec<u8>) {
    let text = format.describe(Some(schema)).unwrap();
    let bytes = write_as(format, schema, value, &text, Fit::Own);
    let bytes = bytes.unwrap_or_else(|error| panic!("{error}\n{text}"));
    (text, bytes)
}

pub(crate) fn write_as(
    format: &dyn Format,
    schema: &Schema,
    value: &Value,
    target: &str,
    fit: Fit,
) -> Result<Vec<u8>, FormatError> {
    let mut bytes = Vec::new();
    format.encoder(Some(schema), &Definition::new(target), fit)?.encode(value, &mut bytes)?;
    Ok(bytes)
}

pub(crate) fn read(
    format: &dyn Format,
    text: &str,
    bytes: &[u8],
) -> Result<SchemaAndValue, FormatError> {
    format.decoder(&Definition::new(text), None)?.decode(&Bytes::copy_from_slice(bytes))
}

/// A value without the schemas of its structs.
pub(crate) fn plain(value: &Value) -> Json {
    match value {
        Value::Null => Json::Null,
        Value::Int8(number) => json!(number),
        Value::Int16(number) => json!(number),
        Value::Int32(number) => json!(number),
        Value::Int64(number) => json!(number),
        Value::Float32(number) => json!(number),
        Value::Float64(number) => json!(number),
        Value::Boolean(flag) => json!(flag),
        Value::String(text) => json!(text.as_str()),
        Value::Bytes(bytes) => json!(bytes.to_vec()),
        Value::Array(items) => items.iter().map(plain).collect(),
        Value::Map(pairs) => pairs.iter().map(|(k, v)| json!([plain(k), plain(v)])).collect(),
        Value::Struct(record) => {
            let names = record.schema().fields().iter().map(|field| field.name.as_str());
            names.zip(record.values().iter().map(plain)).collect()
        }
    }
}

#[track_caller]
pub(crate) fn assert_rejected<T: std::fmt::Debug>(result: Result<T, impl ToString>, words: &str) {
    let message = result.map_err(|error| error.to_string()).unwrap_err();
    assert!(message.contains(words), "{message}");
}
