//! Conversion of change events to flat records.

use connect_api::{
    ConnectRecord, DataError, Header, RawRecord, Schema, SchemaAndValue, SchemaBuilder, SinkRecord,
    Struct, Value, data_problem,
};

use super::keys::COLLECTION;
use crate::sink::settings::{Action, Settings};

/// The part of a record that holds the primary key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum KeySource {
    Key,
    Value,
    Headers,
}

#[derive(Debug)]
pub(in crate::sink) struct Events {
    pub(in crate::sink) table_format: String,
    pub(super) key_source: KeySource,
    pub(in crate::sink) truncates: bool,
    pub(super) include: Vec<String>,
    pub(super) exclude: Vec<String>,
}

impl Events {
    /// Returns a record whose topic is the table, whose key is the primary key and whose value is
    /// the row. Returns `None` if the event changes no row under these settings.
    pub(in crate::sink) fn flatten(
        &self,
        settings: &Settings,
        record: &SinkRecord,
    ) -> Result<Option<(Action, SinkRecord)>, DataError> {
        let ConnectRecord { topic, key, value, headers, .. } = &record.record;
        let (payload, envelope) = unpack(&value.value);
        let field = |name| envelope.and_then(|envelope| envelope.get(name)).unwrap_or(&Value::Null);
        let (action, row) = match field("op") {
            Value::String(op) if *op == "d" => (Action::Delete, field("before")),
            Value::String(op) if *op == "t" => (Action::Truncate, &Value::Null),
            Value::String(_) => (settings.action, field("after")),
            _ if payload.is_null() => (Action::Delete, payload),
            _ => (settings.action, payload),
        };
        let table = self.table(topic, as_named_struct(field("source"), ""));
        let is_skipped = match action {
            Action::Truncate => !self.truncates,
            Action::Delete if !settings.deletes => true,
            // A tombstone that cannot identify its row only repeats the preceding delete event.
            Action::Delete => {
                payload.is_null() && (self.key_source != KeySource::Key || table.is_err())
            }
            _ => as_named_struct(payload, "SchemaChangeValue").is_some(),
        };
        if is_skipped {
            if action == Action::Truncate {
                data_problem::report(
                    "TruncateSkipped",
                    topic,
                    "skipped a TRUNCATE, so the table keeps the removed rows; set \
                     truncate.enabled=true to apply truncates, which needs a topic with one \
                     partition",
                );
            }
            return Ok(None);
        }
        let flat = ConnectRecord {
            topic: table?.into(),
            key: match self.key_source {
                KeySource::Key => key.clone(),
                KeySource::Value => with_schema(row),
                KeySource::Headers => from_headers(headers)?,
            },
            value: self.select(topic, row)?,
            ..ConnectRecord::default()
        };
        let original = record.original.clone();
        let offset = record.offset;
        Ok(Some((action, SinkRecord { record: flat, original, offset, raw: RawRecord::default() })))
    }

    /// Expands the placeholders in the table name.
    pub(in crate::sink) fn table(
        &self,
        topic: &str,
        source: Option<&Struct>,
    ) -> Result<String, DataError> {
        let format = self.table_format.replace("${topic}", &topic.replace('.', "_"));
        let mut parts = format.split("${source.");
        let mut table = parts.next().unwrap_or_default().to_owned();
        for part in parts {
            let (field, rest) = part.split_once('}').unwrap_or((part, ""));
            let Some(Value::String(text)) = source.and_then(|source| source.get(field)) else {
                return Err(DataError::new(format!(
                    "the record is not a change event with source.{field}; change {COLLECTION}"
                )));
            };
            table.extend([text.as_str(), rest]);
        }
        Ok(table)
    }

    /// Omits filtered fields.
    fn select(&self, topic: &str, value: &Value) -> Result<SchemaAndValue, DataError> {
        let Value::Struct(row) = value else { return Ok(with_schema(value)) };
        let includes_all = listed_fields(&self.include, topic).next().is_none();
        let is_selected = |name: &str| {
            (includes_all || listed_fields(&self.include, topic).any(|field| field == name))
                && listed_fields(&self.exclude, topic).all(|field| field != name)
        };
        let is_written = |&(name, ..): &Member<'_>| is_selected(name);
        let fields = row.schema().fields().iter().zip(row.values());
        let members = fields.map(|(field, value)| (field.name.as_str(), &field.schema, value));
        if members.clone().all(|member| is_written(&member)) {
            return Ok(with_schema(value));
        }
        build_struct(members.filter(is_written))
    }
}

/// Returns whether a record's value is the change event of an insert or of a snapshot.
pub(in crate::sink) fn is_insert_or_read_event(value: &Value) -> bool {
    let (_, envelope) = unpack(value);
    matches!(envelope.and_then(|envelope| envelope.get("op")), Some(Value::String(op)) if *op == "c" || *op == "r")
}

/// Returns the value without any CloudEvents wrapper, and its fields if it is a change event.
fn unpack(value: &Value) -> (&Value, Option<&Struct>) {
    let cloud_event = as_named_struct(value, "CloudEvents.Envelope");
    let payload = cloud_event.and_then(|event| event.get("data")).unwrap_or(value);
    (payload, as_named_struct(payload, if cloud_event.is_some() { "" } else { "Envelope" }))
}

/// Returns the fields that entries of the form `field` or `topic:field` name for a topic.
fn listed_fields<'a>(entries: &'a [String], topic: &'a str) -> impl Iterator<Item = &'a str> {
    entries.iter().filter_map(move |entry| {
        let (scope, field) = entry.split_once(':').unwrap_or((topic, entry));
        (scope == topic).then_some(field)
    })
}

/// Returns the value if it is a struct whose schema name ends with `suffix`.
fn as_named_struct<'a>(value: &'a Value, suffix: &str) -> Option<&'a Struct> {
    let Value::Struct(members) = value else { return None };
    members.schema().name().unwrap_or_default().ends_with(suffix).then_some(members)
}

fn with_schema(value: &Value) -> SchemaAndValue {
    SchemaAndValue {
        schema: as_named_struct(value, "").map(|row| row.schema().clone()),
        value: value.clone(),
    }
}

fn from_headers(headers: &[Header]) -> Result<SchemaAndValue, DataError> {
    build_struct(headers.iter().filter_map(|Header { key, value }| {
        Some((key.as_str(), value.schema.as_ref()?, &value.value))
    }))
}

type Member<'a> = (&'a str, &'a Schema, &'a Value);

fn build_struct<'a>(
    members: impl Iterator<Item = Member<'a>>,
) -> Result<SchemaAndValue, DataError> {
    let mut builder = SchemaBuilder::structure();
    let mut values = Vec::new();
    for (name, schema, value) in members {
        builder = builder.field(name, schema.clone());
        values.push(value.clone());
    }
    let schema = builder.build();
    Ok(SchemaAndValue::new(schema.clone(), Value::Struct(Struct::new(schema, values)?)))
}
