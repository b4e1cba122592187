//! The envelope `{"schema": …, "payload": …}` of Connect's `JsonConverter`.

use connect_api::{Schema, SchemaBuilder, Type};
use serde_json::{Value as Json, json};
use sql_types::Result;

use super::cursor::Cursor;
use crate::invalid_data;
use crate::recent::Recent;

const TYPE_NAMES: [(&str, Type); 12] = [
    ("int8", Type::Int8),
    ("int16", Type::Int16),
    ("int32", Type::Int32),
    ("int64", Type::Int64),
    ("float", Type::Float32),
    ("double", Type::Float64),
    ("boolean", Type::Boolean),
    ("string", Type::String),
    ("bytes", Type::Bytes),
    ("array", Type::Array),
    ("map", Type::Map),
    ("struct", Type::Struct),
];

/// Removes envelopes, and remembers their schemas by their text.
#[derive(Clone, Debug, Default)]
pub(crate) struct Envelopes {
    schemas: Recent<String, Option<Schema>>,
}

impl Envelopes {
    /// Returns the payload and its schema, if `text` is an envelope.
    ///
    /// An envelope has only these two members, and its schema is null or valid. For any other text,
    /// the caller finds the errors.
    #[inline]
    pub(crate) fn open<'a>(&mut self, text: &'a str) -> Option<(&'a str, Option<Schema>)> {
        let first_member = text.strip_prefix('{')?.trim_ascii_start();
        if !first_member.starts_with("\"schema\"") && !first_member.starts_with("\"payload\"") {
            return None;
        }
        self.read(text).ok()?
    }

    fn read<'a>(&mut self, text: &'a str) -> Result<Option<(&'a str, Option<Schema>)>> {
        let mut cursor = Cursor::new(text);
        let mut buffer = String::new();
        let mut payload = None;
        let mut schema = None;
        cursor.open()?;
        let mut is_first = true;
        while cursor.has_item(b'}', is_first)? {
            is_first = false;
            match cursor.name(&mut buffer)? {
                "payload" => payload = Some(cursor.value()?),
                "schema" => match cursor.peek()? {
                    b'n' => schema = Some(cursor.skip().map(|()| None)?),
                    b'{' => match self.schema(&mut cursor)? {
                        Some(found) => schema = Some(Some(found)),
                        None => return Ok(None),
                    },
                    _ => return Ok(None),
                },
                _ => return Ok(None),
            }
        }
        cursor.finish()?;
        Ok(payload.zip(schema))
    }

    /// Consumes an object. A known one is only compared, because it is most of each record.
    fn schema(&mut self, cursor: &mut Cursor<'_>) -> Result<Option<Schema>> {
        let start = cursor.offset();
        let rest = cursor.rest();
        let parse = || {
            let text = cursor.value()?;
            let json: Json = serde_json::from_str(text).map_err(invalid_data)?;
            Ok((text.to_owned(), read_schema(&json)))
        };
        let (text, schema) = self.schemas.get_or_insert(|text| rest.starts_with(text), parse)?;
        cursor.seek(start + text.len());
        Ok(schema.clone())
    }
}

/// Keeps only what gives values a logical type. `serde_json` has limited the depth.
fn read_schema(json: &Json) -> Option<Schema> {
    let (_, ty) = TYPE_NAMES.into_iter().find(|(name, _)| json["type"] == *name)?;
    let mut builder = match ty {
        Type::Array => SchemaBuilder::array(read_schema(&json["items"])?),
        Type::Map => SchemaBuilder::map(read_schema(&json["keys"])?, read_schema(&json["values"])?),
        _ => SchemaBuilder::new(ty),
    };
    for field in json["fields"].as_array().into_iter().flatten() {
        builder = builder.field(field["field"].as_str()?, read_schema(field)?);
    }
    for (name, value) in json["parameters"].as_object().into_iter().flatten() {
        builder = builder.parameter(name, value.as_str()?);
    }
    if let Some(name) = json["name"].as_str() {
        builder = builder.name(name);
    }
    if let Some(version) = json["version"].as_i64() {
        builder = builder.version(version.try_into().ok()?);
    }
    Some(builder.build())
}

/// Returns the member `schema` for the schema of a result, which has no maps and no defaults.
pub(crate) fn describe_schema(schema: &Schema) -> Json {
    let type_name = TYPE_NAMES.into_iter().find(|(_, ty)| *ty == schema.type_());
    let mut described = json!({ "type": type_name.map(|(name, _)| name) });
    if let Some(items) = schema.value_schema() {
        described["items"] = describe_schema(items);
    }
    if schema.type_() == Type::Struct {
        let fields = schema.fields().iter().map(|field| {
            let mut described = describe_schema(&field.schema);
            described["field"] = json!(field.name);
            described
        });
        described["fields"] = fields.collect();
    }
    described["optional"] = json!(schema.is_optional());
    if let Some(name) = schema.name() {
        described["name"] = json!(name);
    }
    if let Some(version) = schema.version() {
        described["version"] = json!(version);
    }
    if !schema.parameters().is_empty() {
        described["parameters"] = json!(schema.parameters());
    }
    described
}
