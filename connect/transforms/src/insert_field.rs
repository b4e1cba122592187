//! `InsertField`: adds fields with a record's topic, partition, offset or timestamp, or with a
//! fixed text.

use connect_api::config::{ConfigDef, Parsed};
use connect_api::logical::TIMESTAMP;
use connect_api::{DataError, Field, Schema, SchemaAndValue, SchemaBuilder, Type, Value};

use crate::cache::Cache;
use crate::maps::Map;
use crate::plugin::FromConfig;
use crate::side::{DataTransform, RecordContext};
use crate::structs::{self, Nulls};
use crate::{keys, times};

const STATIC_VALUE: &str = "static.value";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Content {
    Topic,
    Partition,
    Offset,
    Timestamp,
    Static,
}

/// In the order in which the fields are added.
const KEYS: [(&str, Content, &str); 5] = [
    ("topic.field", Content::Topic, "the topic"),
    ("partition.field", Content::Partition, "the partition"),
    ("offset.field", Content::Offset, "the offset, which only the records of sinks have"),
    ("timestamp.field", Content::Timestamp, "the timestamp"),
    ("static.field", Content::Static, STATIC_VALUE),
];

#[derive(Debug)]
pub(crate) struct InsertField {
    fields: Vec<(Field, Content)>,
    text: Value,
    nulls: Nulls,
    schemas: Cache<Schema, Schema>,
}

impl FromConfig for InsertField {
    fn def() -> ConfigDef {
        let fields = KEYS.iter().fold(ConfigDef::new(), |def, (key, _, what)| {
            let doc = format!("The field for {what}. It is optional, unless ! follows its name.");
            def.define(keys::optional_text(key, &doc))
        });
        let text = keys::optional_text(STATIC_VALUE, "The text of static.field.");
        fields.define(text).define(Nulls::key())
    }

    fn new(config: &Parsed) -> Result<InsertField, DataError> {
        let provided =
            KEYS.iter().filter_map(|(key, content, _)| Some((config.text(key)?, *content)));
        let fields: Vec<_> =
            provided.map(|(name, content)| (field(name, content), content)).collect();
        let text = config.text(STATIC_VALUE).map_or(Value::Null, Value::string);
        if fields.is_empty() {
            let keys = KEYS.map(|(key, ..)| key).join(", ");
            return Err(DataError::new(format!("no field is named; set one of {keys}")));
        }
        if text.is_null() && fields.iter().any(|(_, content)| *content == Content::Static) {
            return Err(keys::invalid(STATIC_VALUE, "static.field needs a value"));
        }
        Ok(InsertField {
            fields,
            text,
            nulls: Nulls::from_config(config),
            schemas: Cache::default(),
        })
    }
}

fn field(name: &str, content: Content) -> Field {
    let builder = match content {
        Content::Topic | Content::Static => SchemaBuilder::new(Type::String),
        Content::Partition => SchemaBuilder::new(Type::Int32),
        Content::Offset => SchemaBuilder::new(Type::Int64),
        Content::Timestamp => times::schema(TIMESTAMP),
    };
    let schema = structs::finish(builder, !name.ends_with('!'), Value::Null);
    Field { name: name.strip_suffix(['!', '?']).unwrap_or(name).to_owned(), schema }
}

impl DataTransform for InsertField {
    fn transform(
        &self,
        data: SchemaAndValue,
        context: &mut RecordContext,
    ) -> Result<SchemaAndValue, DataError> {
        if data.value.is_null() {
            return Ok(data);
        }
        if data.schema.is_none() {
            let mut map = Map::require(data.value)?;
            for (field, content) in &self.fields {
                match self.value(*content, context)? {
                    Value::Null => {}
                    value => *map.entry(&field.name) = value,
                }
            }
            return Ok(map.finish());
        }
        let value = structs::require(data.value)?;
        let schema = self.schemas.get(value.schema(), || {
            let added = self.fields.iter().map(|(field, _)| field);
            structs::with_fields(
                value.schema(),
                value.schema().fields().iter().chain(added).cloned(),
            )
        })?;
        let mut values = self.nulls.values(value);
        for (_, content) in &self.fields {
            values.push(self.value(*content, context)?);
        }
        structs::make(&schema, values)
    }
}

impl InsertField {
    fn value(
        &self,
        content: Content,
        RecordContext { record, offset }: &RecordContext,
    ) -> Result<Value, DataError> {
        Ok(match content {
            Content::Topic => Value::String(record.topic.clone()),
            Content::Partition => record.kafka_partition.map_or(Value::Null, Value::Int32),
            Content::Offset => Value::Int64(offset.ok_or_else(|| {
                DataError::new("the records of a source have no offset yet; remove offset.field")
            })?),
            Content::Timestamp => record.timestamp_ms.map_or(Value::Null, Value::Int64),
            Content::Static => self.text.clone(),
        })
    }
}
