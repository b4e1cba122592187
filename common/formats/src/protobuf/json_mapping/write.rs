//! Writes a message as JSON. Like Confluent's proxy, includes default values of fields without
//! presence.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use protox::prost_reflect::{DynamicMessage, Kind, MapKey, ReflectMessage as _, Value};

use super::well_known;
use crate::deadline;
use crate::embedded::{check_length, put, put_float, put_list, put_name};
use crate::format::FormatError;
use crate::limits::check_depth;

type WriteResult = Result<(), FormatError>;

pub(super) fn message(message: &DynamicMessage, depth: usize, out: &mut Vec<u8>) -> WriteResult {
    check_depth(depth)?;
    deadline::step()?;
    check_length(out)?;
    if well_known::write(message, depth, out)? {
        return Ok(());
    }
    let descriptor = message.descriptor();
    let fields = descriptor.fields().filter(|field_descriptor| {
        !field_descriptor.supports_presence() || message.has_field(field_descriptor)
    });
    put_list(out, *b"{}", fields, |field, out| {
        put_name(out, field.json_name())?;
        let written = value(&field.kind(), &message.get_field(&field), depth, out);
        written.map_err(|error| error.in_field(field.name()))
    })
}

pub(super) fn value(
    kind: &Kind,
    field_value: &Value,
    depth: usize,
    out: &mut Vec<u8>,
) -> WriteResult {
    match field_value {
        Value::Bool(flag) => put(out, flag),
        Value::I32(number) => put(out, number),
        Value::U32(number) => put(out, number),
        Value::I64(number) => put(out, &number.to_string()),
        Value::U64(number) => put(out, &number.to_string()),
        Value::F32(number) => put_float(out, *number),
        Value::F64(number) => put_float(out, *number),
        Value::String(text) => put(out, text),
        Value::Bytes(bytes) => put(out, &BASE64_STANDARD.encode(bytes)),
        Value::EnumNumber(_) if well_known::accepts_null(kind) => put(out, &()),
        Value::EnumNumber(number) => {
            match kind.as_enum().and_then(|descriptor| descriptor.get_value(*number)) {
                Some(symbol) => put(out, symbol.name()).and_then(|()| check_length(out)),
                None => put(out, number),
            }
        }
        Value::Message(inner) => message(inner, depth + 1, out),
        Value::List(items) => {
            put_list(out, *b"[]", items, |item, out| value(kind, item, depth, out))
        }
        Value::Map(pairs) => {
            let values = kind.as_message().map(|pair| pair.map_entry_value_field().kind());
            let mut pairs: Vec<_> = pairs.iter().collect();
            pairs.sort_unstable_by_key(|(key, _)| *key);
            put_list(out, *b"{}", pairs, |(key, item), out| {
                put_name(out, &key_text(key))?;
                value(values.as_ref().unwrap_or(kind), item, depth, out)
            })
        }
    }
}

pub(crate) fn key_text(key: &MapKey) -> String {
    match key {
        MapKey::Bool(flag) => flag.to_string(),
        MapKey::I32(number) => number.to_string(),
        MapKey::I64(number) => number.to_string(),
        MapKey::U32(number) => number.to_string(),
        MapKey::U64(number) => number.to_string(),
        MapKey::String(text) => text.clone(),
    }
}
