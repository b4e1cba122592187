//! `ByLogicalTableRouter`: merges the topics of several tables, such as shards, into one.

use connect_api::config::keys::flag;
use connect_api::config::{ConfigDef, Parsed};
use connect_api::{
    ConnectRecord, DataError, Field, Schema, SchemaAndValue, Struct, Transformation, Type, Value,
};

use super::is_change_event;
use super::names::NameAdjustment;
use crate::cache::Cache;
use crate::plugin::FromConfig;
use crate::rename::Rename;
use crate::{keys, structs};

const TOPIC_REGEX: &str = "topic.regex";
const TOPIC_REPLACEMENT: &str = "topic.replacement";
const UNIQUE_KEYS: &str = "key.enforce.uniqueness";
const KEY_FIELD: &str = "key.field.name";
const KEY_REGEX: &str = "key.field.regex";
const KEY_REPLACEMENT: &str = "key.field.replacement";
const SCHEMA_NAMES: &str = "schema.name.adjustment.mode";

#[derive(Debug)]
pub(crate) struct TableRouter {
    topics: Rename,
    /// The key field that identifies the physical table.
    key_field: Option<Field>,
    identifiers: Option<Rename>,
    names: NameAdjustment,
    key_schemas: Cache<(String, Schema), Schema>,
    envelope_schemas: Cache<(String, Schema), Schema>,
}

impl FromConfig for TableRouter {
    fn def() -> ConfigDef {
        let keys = [
            keys::text(TOPIC_REGEX, "Matches the whole name of each topic to reroute.")
                .check(keys::REGEX),
            keys::text(TOPIC_REPLACEMENT, "The new topic; $1 and ${name} stand for groups."),
            flag(UNIQUE_KEYS, true, "Whether keys get a field with the original topic."),
            keys::text_or(KEY_FIELD, "__dbz__physicalTableIdentifier", "The name of that field."),
            keys::optional_text(KEY_REGEX, "Matches the original topic, to derive that field.")
                .check(keys::REGEX),
            keys::optional_text(KEY_REPLACEMENT, "The value of that field if the topic matches."),
            NameAdjustment::key(SCHEMA_NAMES),
        ];
        keys.into_iter().fold(ConfigDef::new(), ConfigDef::define)
    }

    fn new(config: &Parsed) -> Result<TableRouter, DataError> {
        let name = keys::get(config, KEY_FIELD).to_owned();
        Ok(TableRouter {
            topics: Rename::new(config, TOPIC_REGEX, TOPIC_REPLACEMENT)?,
            key_field: config
                .is_true(UNIQUE_KEYS)
                .then(|| Field { name, schema: Schema::string() }),
            identifiers: match keys::get(config, KEY_REGEX) {
                "" => None,
                _ if keys::get(config, KEY_REPLACEMENT).is_empty() => {
                    return Err(keys::invalid(KEY_REPLACEMENT, format!("{KEY_REGEX} needs it")));
                }
                _ => Some(Rename::new(config, KEY_REGEX, KEY_REPLACEMENT)?),
            },
            names: NameAdjustment::from_config(config, SCHEMA_NAMES)?,
            key_schemas: Cache::default(),
            envelope_schemas: Cache::default(),
        })
    }
}

impl TableRouter {
    fn destination(&self, topic: &str) -> Result<Option<String>, DataError> {
        Ok(self.topics.apply(topic)?.filter(|topic| !topic.is_empty()))
    }

    fn schema(&self, source: &Schema, name: &str, fields: Vec<Field>) -> Result<Schema, DataError> {
        let builder = structs::copy_metadata(source, structs::struct_builder(fields)?);
        Ok(structs::finish(
            builder.name(self.names.schema(name)),
            source.is_optional(),
            Value::Null,
        ))
    }

    fn key(&self, key: Struct, original: &str, topic: &str) -> Result<SchemaAndValue, DataError> {
        let source = key.schema();
        let schema = self.key_schemas.get(&(topic.to_owned(), source.clone()), || {
            let fields = source.fields().iter().chain(&self.key_field).cloned().collect();
            self.schema(source, &format!("{topic}.Key"), fields)
        })?;
        let mut values = key.into_values();
        if self.key_field.is_some() {
            let derived =
                self.identifiers.as_ref().map_or(Ok(None), |item| item.apply(original))?;
            values.push(Value::string(derived.as_deref().unwrap_or(original)));
        }
        structs::make(&schema, values)
    }

    fn envelope(&self, envelope: Struct, topic: &str) -> Result<SchemaAndValue, DataError> {
        let source = envelope.schema();
        let schema = self.envelope_schemas.get(&(topic.to_owned(), source.clone()), || {
            let mut fields = source.fields().to_vec();
            for Field { schema, .. } in fields.iter_mut().filter(|field| is_row(field)) {
                *schema =
                    self.schema(schema, &format!("{topic}.Value"), schema.fields().to_vec())?;
            }
            self.schema(source, &format!("{topic}.Envelope"), fields)
        })?;
        let values = envelope.into_values().into_iter().zip(schema.fields());
        let values = values.map(|(value, field)| match value {
            Value::Struct(row) if is_row(field) => {
                Struct::new(field.schema.clone(), row.into_values()).map(Value::Struct)
            }
            other => Ok(other),
        });
        structs::make(&schema, values.collect::<Result<_, _>>()?)
    }
}

fn is_row(field: &Field) -> bool {
    matches!(&*field.name, "before" | "after") && field.schema.type_() == Type::Struct
}

impl Transformation for TableRouter {
    fn apply(
        &self,
        mut record: ConnectRecord,
        _: Option<i64>,
    ) -> Result<Option<ConnectRecord>, DataError> {
        let Some(topic) = self.destination(&record.topic)? else { return Ok(Some(record)) };
        record.key = match record.key.value {
            Value::Null => SchemaAndValue::NULL,
            key => self.key(structs::require(key)?, &record.topic, &topic)?,
        };
        if is_change_event(&record) && !record.value.value.is_null() {
            record.value = self.envelope(structs::require(record.value.value)?, &topic)?;
        }
        record.topic = topic.into();
        Ok(Some(record))
    }

    fn route(&self, topic: &str) -> Option<String> {
        Some(self.destination(topic).ok()?.unwrap_or_else(|| topic.to_owned()))
    }
}
