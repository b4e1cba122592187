//! Thrift's binary protocol, without a schema so that unknown fields round-trip.

mod reading;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use bytes::BufMut;

pub(super) use reading::{ReadError, Reply, read_reply};

const STOP: u8 = 0;
const BOOL: u8 = 2;
const I32: u8 = 8;
const STRING: u8 = 11;
const STRUCT: u8 = 12;
const MAP: u8 = 13;
const SET: u8 = 14;
const LIST: u8 = 15;

/// Message header, to which the message type is added.
const VERSION: u32 = 0x8001_0000;
const CALL: u32 = 1;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Value {
    /// A fixed-width value and its type.
    Fixed(u8, Vec<u8>),
    String(Vec<u8>),
    Struct(Struct),
    /// The container type (list or set) and the element type.
    List([u8; 2], Vec<Value>),
    /// With the types of keys and values.
    Map([u8; 2], Vec<(Value, Value)>),
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Struct(pub(super) BTreeMap<i16, Value>);

impl From<&str> for Value {
    fn from(text: &str) -> Value {
        Value::String(text.into())
    }
}

impl From<i32> for Value {
    fn from(number: i32) -> Value {
        Value::Fixed(I32, number.to_be_bytes().into())
    }
}

impl From<bool> for Value {
    fn from(flag: bool) -> Value {
        Value::Fixed(BOOL, vec![flag.into()])
    }
}

impl From<Struct> for Value {
    fn from(fields: Struct) -> Value {
        Value::Struct(fields)
    }
}

impl From<Vec<Struct>> for Value {
    fn from(items: Vec<Struct>) -> Value {
        Value::List([LIST, STRUCT], items.into_iter().map(Value::Struct).collect())
    }
}

impl Value {
    pub(super) fn strings(items: &[String]) -> Value {
        Value::List([LIST, STRING], items.iter().map(|item| item.as_str().into()).collect())
    }

    pub(super) fn string_map(pairs: &[(&str, &str)]) -> Value {
        Value::Map(
            [STRING, STRING],
            pairs.iter().map(|&(key, value)| (key.into(), value.into())).collect(),
        )
    }

    fn text(&self) -> Option<&str> {
        let Value::String(bytes) = self else { return None };
        str::from_utf8(bytes).ok()
    }

    fn type_(&self) -> u8 {
        match self {
            Value::Fixed(type_, _) | Value::List([type_, _], _) => *type_,
            Value::String(_) => STRING,
            Value::Struct(_) => STRUCT,
            Value::Map(..) => MAP,
        }
    }

    fn write(&self, out: &mut Vec<u8>) {
        match self {
            Value::Fixed(_, bytes) => out.put_slice(bytes),
            Value::String(bytes) => {
                out.put_u32(bytes.len() as u32);
                out.put_slice(bytes);
            }
            Value::Struct(fields) => fields.write(out),
            Value::List([_, item], items) => {
                out.put_u8(*item);
                out.put_u32(items.len() as u32);
                items.iter().for_each(|item| item.write(out));
            }
            Value::Map(types, pairs) => {
                out.put_slice(types);
                out.put_u32(pairs.len() as u32);
                pairs.iter().flat_map(|(key, value)| [key, value]).for_each(|part| part.write(out));
            }
        }
    }
}

impl Struct {
    pub(super) fn with(mut self, field: i16, value: impl Into<Value>) -> Struct {
        self.0.insert(field, value.into());
        self
    }

    /// Empty if there is none.
    pub(super) fn text(&self, field: i16) -> &str {
        self.0.get(&field).and_then(Value::text).unwrap_or_default()
    }

    /// Returns a copy of the nested struct, or an empty one if it is missing.
    pub(super) fn child(&self, field: i16) -> Struct {
        if let Some(Value::Struct(child)) = self.0.get(&field) {
            child.clone()
        } else {
            Struct::default()
        }
    }

    pub(super) fn children(&self, field: i16) -> Vec<Struct> {
        let Some(Value::List(_, items)) = self.0.get(&field) else { return Vec::new() };
        let child =
            |item: &Value| if let Value::Struct(child) = item { Some(child.clone()) } else { None };
        items.iter().filter_map(child).collect()
    }

    /// Looks up `key` in a string map field.
    pub(super) fn entry(&self, field: i16, key: &str) -> Option<&str> {
        let Value::Map(_, pairs) = self.0.get(&field)? else { return None };
        pairs.iter().find(|(name, _)| name.text() == Some(key))?.1.text()
    }

    pub(super) fn with_entry(mut self, field: i16, key: &str, value: &str) -> Struct {
        if let Value::Map(_, pairs) = self.0.entry(field).or_insert_with(|| Value::string_map(&[]))
        {
            pairs.retain(|(name, _)| name.text() != Some(key));
            pairs.push((key.into(), value.into()));
        }
        self
    }

    fn write(&self, out: &mut Vec<u8>) {
        for (field, value) in &self.0 {
            out.put_u8(value.type_());
            out.put_i16(*field);
            value.write(out);
        }
        out.put_u8(STOP);
    }
}

/// One call is in flight per connection, so sequence numbers are unused.
pub(super) fn call(method: &str, arguments: &Struct) -> Vec<u8> {
    let mut out = (VERSION | CALL).to_be_bytes().to_vec();
    Value::from(method).write(&mut out);
    out.put_i32(0);
    arguments.write(&mut out);
    out
}
