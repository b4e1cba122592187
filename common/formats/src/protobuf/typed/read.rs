//! Converts a message to a [`Datum`].

use connect_api::base64;
use protox::prost::Message as _;
use protox::prost_reflect::{DynamicMessage, FieldDescriptor, Kind, ReflectMessage as _, Value};

use super::{UNKNOWN_FIELDS, VALUE, is_json_container, logical};
use crate::protobuf::json_mapping::{accepts_null, key_text};
use crate::protobuf::scalars;
use crate::typed::input::expected;
use crate::typed::{Datum, MemoryBudget, Result};

#[derive(Default)]
pub(super) struct Reader {
    memory: MemoryBudget,
}

impl Reader {
    pub(super) fn members(
        &self,
        message: &DynamicMessage,
        depth: usize,
    ) -> Result<Vec<(String, Datum)>> {
        let descriptor = message.descriptor();
        let mut members = Vec::new();
        for field in descriptor.fields() {
            let member = self.field(message, &field, depth);
            members
                .push((field.name().to_owned(), member.map_err(|it| it.in_field(field.name()))?));
        }
        if has_unknown_fields(message) {
            let mut unknown = message.clone();
            descriptor.fields().for_each(|field| unknown.clear_field(&field));
            let text = base64::encode(&unknown.encode_to_vec());
            members.push((UNKNOWN_FIELDS.to_owned(), Datum::Text(text)));
        }
        Ok(members)
    }

    fn field(
        &self,
        message: &DynamicMessage,
        field: &FieldDescriptor,
        depth: usize,
    ) -> Result<Datum> {
        if field.supports_presence() && !message.has_field(field) {
            return self.memory.read(depth, || Ok(Datum::Unset));
        }
        self.value(&field.kind(), &message.get_field(field), depth)
    }

    fn value(&self, kind: &Kind, value: &Value, depth: usize) -> Result<Datum> {
        self.memory.read(depth, || self.convert(kind, value, depth))
    }

    fn convert(&self, kind: &Kind, value: &Value, depth: usize) -> Result<Datum> {
        Ok(match value {
            Value::Bool(flag) => Datum::Bool(*flag),
            Value::I32(number) => Datum::Int((*number).into()),
            Value::U32(number) => Datum::Int((*number).into()),
            Value::I64(number) => Datum::Int(*number),
            Value::U64(number) => Datum::Unsigned(*number),
            Value::F32(number) => Datum::float(*number),
            Value::F64(number) => Datum::Double(*number),
            Value::String(text) => Datum::Text(text.clone()),
            Value::Bytes(bytes) => Datum::Text(base64::encode(bytes)),
            Value::EnumNumber(_) if accepts_null(kind) => Datum::Null,
            Value::EnumNumber(number) => {
                match kind.as_enum().and_then(|it| it.get_value(*number)) {
                    Some(symbol) => Datum::Text(symbol.name().to_owned()),
                    None => Datum::Int((*number).into()),
                }
            }
            Value::Message(message) => self.message(message, depth + 1)?,
            Value::List(items) => {
                let items = items.iter().map(|item| self.value(kind, item, depth));
                Datum::List(items.collect::<Result<_>>()?)
            }
            Value::Map(entries) => {
                let entry = kind.as_message().ok_or_else(|| expected("a map"))?;
                let kind = entry.map_entry_value_field().kind();
                let mut entries = Vec::from_iter(entries);
                entries.sort_unstable_by_key(|(key, _)| *key);
                let members = entries
                    .into_iter()
                    .map(|(key, item)| Ok((key_text(key), self.value(&kind, item, depth)?)));
                Datum::Object(members.collect::<Result<_>>()?)
            }
        })
    }

    fn message(&self, message: &DynamicMessage, depth: usize) -> Result<Datum> {
        let descriptor = message.descriptor();
        let invalid = || expected(format!("a valid {}", descriptor.full_name()));
        let first = || self.field(message, &descriptor.get_field(1).ok_or_else(invalid)?, depth);
        let is_value = descriptor.full_name() == VALUE;
        let is_json = is_value || is_json_container(&descriptor);
        match has_unknown_fields(message) {
            true if is_json => Err(invalid()),
            false if is_value => match message.fields().next() {
                // Its JSON would be a string, which is another kind of `Value`.
                Some((_, Value::F64(number))) if !number.is_finite() => Err(invalid()),
                Some((field, value)) => self.value(&field.kind(), value, depth),
                None => Ok(Datum::Null),
            },
            false if is_json => first(),
            false if scalars::wrapped(&descriptor).is_some() => Ok(Datum::Wrapper(first()?.into())),
            has_unknown => match logical::read(message) {
                Some(datum) if !has_unknown => Ok(datum),
                _ => self.members(message, depth).map(Datum::Object),
            },
        }
    }
}

fn has_unknown_fields(message: &DynamicMessage) -> bool {
    message.unknown_fields().next().is_some() || message.extensions().next().is_some()
}
