//! Schemaless values, encoded as a record with one optional field per type. At most one is set.

use std::sync::LazyLock;

use bytes::Bytes;
use connect_api::{Schema, SchemaAndValue, Type, Value};
use serde_json::json;

use super::binary::{Input, put_bytes, put_items, put_long, put_size};
use super::types::{self, Types};
use crate::format::{Decoder, Definition, Encoder, FormatError};
use crate::limits::check_depth;
use crate::model;

/// The record's fields, and the types of their values.
const FIELDS: [(&str, Type); 9] = [
    ("boolean", Type::Boolean),
    ("bytes", Type::Bytes),
    ("double", Type::Float64),
    ("float", Type::Float32),
    ("int", Type::Int32),
    ("long", Type::Int64),
    ("string", Type::String),
    ("array", Type::Array),
    ("map", Type::Map),
];

pub(super) fn schema() -> String {
    let pair = ["key", "value"].map(|name| json!({"name": name, "type": "Anything"}));
    let pair = json!({"type": "record", "name": "MapEntry", "fields": pair});
    let fields = FIELDS.map(|(name, type_)| {
        let type_ = match type_ {
            Type::Array => json!({"type": "array", "items": "Anything"}),
            Type::Map => json!({"type": "array", "items": pair}),
            _ => json!(name),
        };
        json!({"name": name, "type": ["null", type_], "default": null})
    });
    let namespace = "io.confluent.connect.avro";
    json!({"type": "record", "name": "Anything", "namespace": namespace, "fields": fields})
        .to_string()
}

pub(super) fn is_schema(types: &Types) -> bool {
    static SCHEMALESS_TYPES: LazyLock<Types> =
        LazyLock::new(|| types::parse(&Definition::new(schema())).unwrap_or_default());
    let [expected, actual] = [&*SCHEMALESS_TYPES, types]
        .map(|schema_types| schema_types.nodes.iter().map(|n| (&n.name, &n.kind)));
    expected.eq(actual)
}

#[derive(Debug)]
pub(super) struct Schemaless;

impl Encoder for Schemaless {
    fn encode(&self, value: &Value, out: &mut Vec<u8>) -> Result<(), FormatError> {
        write(value, 0, out)
    }
}

impl Decoder for Schemaless {
    fn schema(&self) -> Result<Schema, FormatError> {
        Err(FormatError::schema("it stands for values without a schema"))
    }

    fn decode(&self, payload: &Bytes) -> Result<SchemaAndValue, FormatError> {
        Ok(SchemaAndValue { schema: None, value: read(&mut Input::new(payload), 0)? })
    }
}

fn write(value: &Value, depth: usize, out: &mut Vec<u8>) -> Result<(), FormatError> {
    check_depth(depth)?;
    let value_type = match value.type_() {
        Some(Type::Struct) => return Err(FormatError::unexpected(value)),
        Some(Type::Int8 | Type::Int16) => Some(Type::Int32),
        other => other,
    };
    for (_, type_) in FIELDS {
        let is_set = value_type == Some(type_);
        put_size(out, is_set.into());
        match value {
            _ if !is_set => {}
            Value::Boolean(flag) => out.push((*flag).into()),
            Value::Bytes(bytes) => put_bytes(out, bytes),
            Value::Float64(number) => out.extend(number.to_le_bytes()),
            Value::Float32(number) => out.extend(number.to_le_bytes()),
            Value::String(text) => put_bytes(out, text.as_bytes()),
            Value::Array(items) => put_items(out, items, |item, out| write(item, depth + 1, out))?,
            Value::Map(pairs) => put_items(out, pairs, |(key, value), out| {
                write(key, depth + 1, out)?;
                write(value, depth + 1, out)
            })?,
            integer => put_long(out, model::as_integer(integer).unwrap_or_default()),
        }
    }
    Ok(())
}

pub(super) fn read(input: &mut Input<'_>, depth: usize) -> Result<Value, FormatError> {
    check_depth(depth)?;
    let part = |input: &mut Input<'_>| read(input, depth + 1);
    let mut first = None;
    for (_, type_) in FIELDS {
        if *input.one_of(&[false, true])? {
            first.get_or_insert(match type_ {
                Type::Boolean => input.boolean()?,
                Type::Bytes => Value::Bytes(input.bytes()?),
                Type::Float64 => Value::Float64(f64::from_le_bytes(input.array()?)),
                Type::Float32 => Value::Float32(f32::from_le_bytes(input.array()?)),
                Type::String => input.string()?,
                Type::Array => Value::Array(input.items(part)?),
                Type::Map => Value::Map(input.items(|input| Ok((part(input)?, part(input)?)))?),
                integer => model::integer(integer, input.long()?)?,
            });
        }
    }
    Ok(first.unwrap_or_default())
}
