//! Converts JSON to a message.

use std::collections::{HashMap, HashSet};

use protox::prost_reflect::{DynamicMessage, FieldDescriptor, Kind, MessageDescriptor, Value};

use super::{UNKNOWN_FIELDS, VALUE, is_json_container, logical};
use crate::deadline;
use crate::format::FormatError;
use crate::json::text::{ARRAY, BOOLEAN, NUMBER, OBJECT, STRING, Text};
use crate::limits::check_depth;
use crate::protobuf::json_mapping::accepts_null;
use crate::protobuf::scalars;
use crate::typed::Result;
use crate::typed::input::{self, Members, expected};

pub(super) fn from_members(
    descriptor: &MessageDescriptor,
    mut members: Members<'_>,
    depth: usize,
) -> Result<DynamicMessage> {
    let unknown = input::take_member(&mut members, UNKNOWN_FIELDS);
    let mut message = unknown
        .map_or(Ok(Vec::new()), input::bytes)
        .ok()
        .and_then(|bytes| DynamicMessage::decode(descriptor.clone(), &*bytes).ok())
        .filter(|message| message.fields().next().is_none())
        .ok_or_else(|| expected("unknown fields in Base64").in_field(UNKNOWN_FIELDS))?;
    let mut numbers = HashSet::new();
    for (name, json) in members {
        let field = descriptor
            .get_field_by_name(&name)
            .or_else(|| descriptor.get_field_by_json_name(&name))
            .ok_or_else(|| input::unknown_field(&name))?;
        if !numbers.insert(field.number()) {
            return Err(input::duplicate(&name));
        }
        if !json.is_null() || (accepts_null(&field.kind()) && !field.is_list()) {
            set(&mut message, &field, json, depth).map_err(|error| error.in_field(&name))?;
        }
    }
    match descriptor.fields().find(|field| field.is_required() && !message.has_field(field)) {
        Some(field) => Err(FormatError::data("it is required").in_field(field.name())),
        None => Ok(message),
    }
}

fn set(
    message: &mut DynamicMessage,
    field: &FieldDescriptor,
    json: Text<'_>,
    depth: usize,
) -> Result<()> {
    if let Some(oneof) = field.containing_oneof()
        && oneof.fields().any(|other| message.has_field(&other))
    {
        return Err(FormatError::data(format!("the oneof {} already has a value", oneof.name())));
    }
    let value = match field.kind() {
        Kind::Message(entry) if field.is_map() => map(&entry, json, depth)?,
        _ if field.is_list() => Value::List(input::items(json, |item| single(field, item, depth))?),
        _ => single(field, json, depth)?,
    };
    message.try_set_field(field, value).map_err(|_| expected(field.full_name()))
}

fn map(entry: &MessageDescriptor, json: Text<'_>, depth: usize) -> Result<Value> {
    let keys = entry.map_entry_key_field();
    let mut entries = HashMap::new();
    for (key, item) in json.members()? {
        let name = key.string()?;
        let in_entry = |error: FormatError| error.in_field(&name);
        let key = match (keys.kind(), name.parse()) {
            (Kind::Bool, Ok(flag)) => Value::Bool(flag),
            _ => single(&keys, key, depth).map_err(in_entry)?,
        };
        let item = single(&entry.map_entry_value_field(), item, depth).map_err(in_entry)?;
        if entries.insert(key.into_map_key().ok_or_else(|| expected("a key"))?, item).is_some() {
            return Err(input::duplicate(&name));
        }
    }
    Ok(Value::Map(entries))
}

/// Converts one value of a field, regardless of its cardinality.
fn single(field: &FieldDescriptor, json: Text<'_>, depth: usize) -> Result<Value> {
    check_depth(depth)?;
    deadline::step()?;
    Ok(match field.kind() {
        Kind::Double => Value::F64(input::float(json)?),
        Kind::Float => Value::F32(input::float(json)?),
        Kind::Int32 | Kind::Sint32 | Kind::Sfixed32 => Value::I32(input::integer(json)?),
        Kind::Int64 | Kind::Sint64 | Kind::Sfixed64 => Value::I64(input::integer(json)?),
        Kind::Uint32 | Kind::Fixed32 => Value::U32(input::integer(json)?),
        Kind::Uint64 | Kind::Fixed64 => Value::U64(input::integer(json)?),
        Kind::Bool => Value::Bool(input::boolean(json)?),
        Kind::String => Value::String(json.string()?.into_owned()),
        Kind::Bytes => Value::Bytes(input::bytes(json)?.into()),
        Kind::Enum(_) if json.is_null() && accepts_null(&field.kind()) => Value::EnumNumber(0),
        Kind::Enum(_) if json.kind() == NUMBER => Value::EnumNumber(input::integer(json)?),
        Kind::Enum(symbols) => match symbols.get_value_by_name(&json.string()?) {
            Some(symbol) => Value::EnumNumber(symbol.number()),
            None => return Err(expected(format!("a value of the enum {}", symbols.full_name()))),
        },
        Kind::Message(descriptor) => Value::Message(message(field, &descriptor, json, depth + 1)?),
    })
}

fn message(
    field: &FieldDescriptor,
    descriptor: &MessageDescriptor,
    json: Text<'_>,
    depth: usize,
) -> Result<DynamicMessage> {
    let mut message = DynamicMessage::new(descriptor.clone());
    let invalid = || expected(format!("an object with the fields of {}", descriptor.full_name()));
    if let Some(number) = wrapped_field(descriptor, json) {
        set(&mut message, &descriptor.get_field(number).ok_or_else(invalid)?, json, depth)?;
    } else if json.kind() == OBJECT {
        return from_members(descriptor, input::members(json)?, depth);
    } else {
        let values = logical::parse(field, descriptor, json)?.ok_or_else(invalid)?;
        for (number, value) in (1..).zip(values) {
            message.try_set_field_by_number(number, value).map_err(|_| invalid())?;
        }
    }
    Ok(message)
}

/// Returns the number of the field that holds all of `json`, if the message only wraps it.
fn wrapped_field(descriptor: &MessageDescriptor, json: Text<'_>) -> Option<u32> {
    if descriptor.full_name() == VALUE {
        let mut kinds = (1..).zip(["null", NUMBER, STRING, BOOLEAN, OBJECT, ARRAY]);
        return kinds.find(|(_, kind)| *kind == json.kind()).map(|(number, _)| number);
    }
    let is_wrapper = scalars::wrapped(descriptor).is_some() && json.kind() != OBJECT;
    (is_wrapper || is_json_container(descriptor)).then_some(1)
}
