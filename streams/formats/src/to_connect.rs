//! Converts Streams values to Connect values of a given schema.

use connect_api::{Field, Schema, Struct, Type, Value as Data};
use connect_formats::format::FormatError;
use connect_formats::{avro, protobuf};
use protocol::Str;
use streams::{Map, Serde, Value};

use crate::logical::for_schema;
use crate::scalars::scalar;

/// Memory limit for a converted value. Shared lists can expand greatly during conversion.
const MAX_BYTES: usize = 512 * 1024 * 1024;

type Converted<T = Data> = Result<T, FormatError>;

pub(crate) fn to_connect(value: &Value, schema: &Schema) -> Converted {
    Converter { bytes: 0 }.convert(value, schema)
}

fn mismatch(reason: impl ToString) -> FormatError {
    FormatError::Data(reason.to_string())
}

fn in_field(name: &str, error: FormatError) -> FormatError {
    FormatError::InField(name.to_owned(), error.into())
}

struct Converter {
    bytes: usize,
}

impl Converter {
    fn convert(&mut self, value: &Value, schema: &Schema) -> Converted {
        let value = &*for_schema(value, schema);
        self.bytes += size_of::<Data>()
            + match value {
                Value::String(text) => text.len(),
                Value::Bytes(bytes) => bytes.len(),
                _ => 0,
            };
        if self.bytes > MAX_BYTES {
            return Err(mismatch(format!("the value exceeds {MAX_BYTES} bytes")));
        }
        match (value, schema.type_(), schema.key_schema(), schema.value_schema()) {
            (Value::Null, ..) if schema.is_optional() || schema.default_value().is_some() => {
                Ok(Data::Null)
            }
            (Value::Null, ..) => Err(mismatch("it is null or missing, and has no default")),
            (Value::List(elements), Type::Array, _, Some(items)) => {
                let elements = elements.iter().map(|element| self.convert(element, items));
                elements.collect::<Converted<_>>().map(Data::Array)
            }
            (Value::Map(map), Type::Map, Some(keys), Some(items)) => {
                let pair = |(key, item)| Ok((self.key(key, keys)?, self.convert(item, items)?));
                map.iter().map(pair).collect::<Converted<_>>().map(Data::Map)
            }
            (Value::Map(map), Type::Struct, ..) => self.record(map, schema),
            _ => scalar(value, schema).map_err(mismatch),
        }
    }

    /// Streams maps have string keys, so other key types are represented as JSON.
    fn key(&mut self, key: &Str, schema: &Schema) -> Converted {
        if matches!(schema.type_(), Type::String | Type::Bytes) {
            return self.convert(&Value::String(key.clone()), schema);
        }
        let not_json = |_| mismatch(format!("a key of the map is not a valid {}", schema.type_()));
        self.convert(&Serde::Json.read(Some(&key.clone().into_bytes())).map_err(not_json)?, schema)
    }

    fn record(&mut self, map: &Map, schema: &Schema) -> Converted {
        let has_name = |field: &Field, name: &str| match protobuf::is_union(&field.schema) {
            true => field.schema.field(name).is_some(),
            false => field.name == name,
        };
        let present_names =
            || map.iter().filter(|(_, value)| !value.is_null()).map(|(name, _)| name);
        if let Some(name) =
            present_names().find(|name| !schema.fields().iter().any(|f| has_name(f, name)))
        {
            return Err(in_field(name, mismatch("the schema has no such field")));
        }
        if avro::is_union(schema) && present_names().count() != 1 {
            return Err(mismatch(
                "a union is a map with one entry, whose key is the name of a type",
            ));
        }
        self.fields(map, schema)
    }

    fn fields(&mut self, map: &Map, schema: &Schema) -> Converted {
        let value = |field: &Field| map.get(field.name.as_str()).unwrap_or(&Value::Null);
        let mut values = Vec::with_capacity(schema.fields().len());
        for field in schema.fields() {
            let data = if protobuf::is_union(&field.schema) {
                let mut set =
                    field.schema.fields().iter().filter(|member| !value(member).is_null());
                match (set.next(), set.next()) {
                    (None, _) => Data::Null,
                    (Some(_), None) => self.fields(map, &field.schema)?,
                    (Some(one), Some(other)) => {
                        let reason = format!("\"{}\" of the same oneof is set too", other.name);
                        return Err(in_field(&one.name, mismatch(reason)));
                    }
                }
            } else {
                self.convert(value(field), &field.schema)
                    .map_err(|error| in_field(&field.name, error))?
            };
            values.push(data);
        }
        Struct::new(schema.clone(), values).map(Data::Struct).map_err(mismatch)
    }
}
