//! Debezium's `CloudEventsConverter`: change events as CloudEvents 1.0 in structured mode.

mod event;
mod plugin;
#[cfg(test)]
mod tests;

use std::collections::HashMap;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use serde_json::value::RawValue;

use self::event::{Event, Mapping};
pub(crate) use self::plugin::{AVRO_CLASS, CLASS, CloudEventsPlugin};
use super::base64;
use super::json::JsonConverter;
use crate::api::converter::RawHeader;
use crate::api::{Converter, DataError, Schema, SchemaAndValue, Value};

const DATA: &str = "data";
const REQUIRED_ATTRIBUTES: [&str; 4] = ["id", "source", "specversion", "type"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Layout {
    Json,
    /// Avro data, as Base64 in a JSON event.
    AvroInJson,
    Avro,
}

#[derive(Debug)]
struct CloudEventsConverter {
    layout: Layout,
    mapping: Mapping,
    /// Converts JSON events, which never have a schema.
    json: JsonConverter,
    /// Converts the data, and Avro events.
    data: Box<dyn Converter>,
    /// The base URL of `dataschema`.
    registry_url: String,
}

impl CloudEventsConverter {
    /// The data in an Avro event needs a separate subject.
    fn data_topic(&self, topic: &str) -> String {
        if self.layout == Layout::Avro { format!("{topic}-data") } else { topic.to_owned() }
    }

    fn write(&self, topic: &str, event: &Event<'_>) -> Result<Option<Bytes>, DataError> {
        let data =
            self.data.from_connect(&self.data_topic(topic), &event.data()?)?.unwrap_or_default();
        if self.layout == Layout::Json {
            let attributes = event::build_struct("", event.attributes(None)?)?;
            let object = self.json.from_connect(topic, &attributes)?.unwrap_or_default();
            let open = object.strip_suffix(b"}").unwrap_or_default();
            return Ok(Some([open, br#","data":"#, &data, b"}"].concat().into()));
        }
        let id = data.get(1..).and_then(<[u8]>::first_chunk).copied().map(i32::from_be_bytes);
        let id = id.ok_or_else(|| DataError::new("the Avro converter wrote no schema id"))?;
        let mut fields =
            event.attributes(Some(&format!("{}/schemas/ids/{id}", self.registry_url)))?;
        fields.push((DATA.to_owned(), Schema::bytes(), Value::Bytes(data)));
        let converter = if self.layout == Layout::Avro { &*self.data } else { &self.json };
        converter.from_connect(topic, &event::build_struct(&event.schema_name(), fields)?)
    }

    fn read_json(&self, topic: &str, bytes: &Bytes) -> Result<SchemaAndValue, DataError> {
        let members: HashMap<String, &RawValue> = serde_json::from_slice(bytes).unwrap_or_default();
        check_attributes(|name| members.contains_key(name))?;
        let mut event = self.json.to_connect(topic, Some(bytes))?;
        if let (Value::Map(pairs), Some(text)) = (&mut event.value, members.get(DATA))
            && let Some((_, data)) = pairs.iter_mut().find(|(key, _)| *key == Value::string(DATA))
        {
            let encoded = match (self.layout, &*data) {
                (Layout::Json, _) => Some(text.get().into()),
                (_, Value::String(text)) => base64::decode(text),
                _ => None,
            };
            let encoded =
                encoded.ok_or_else(|| DataError::new("the event's data is not Base64"))?;
            *data = self.data.to_connect(topic, Some(&encoded.into()))?.value;
        }
        Ok(event)
    }

    fn read_avro(&self, topic: &str, bytes: &Bytes) -> Result<SchemaAndValue, DataError> {
        let event =
            event::require_struct("the event", self.data.to_connect(topic, Some(bytes))?.value)?;
        check_attributes(|name| event.get(name).is_some())?;
        let mut fields: Vec<_> = event::fields(&event).collect();
        if let Some((_, schema, value)) = fields.iter_mut().find(|(name, ..)| name == DATA)
            && let Value::Bytes(encoded) = value
        {
            let data = self.data.to_connect(&self.data_topic(topic), Some(encoded))?;
            *schema =
                data.schema.ok_or_else(|| DataError::new("the event's data has no schema"))?;
            *value = data.value;
        }
        event::build_struct(event.schema().name().unwrap_or_default(), fields)
    }
}

fn check_attributes(has: impl Fn(&str) -> bool) -> Result<(), DataError> {
    match REQUIRED_ATTRIBUTES.into_iter().find(|name| !has(name)) {
        Some(name) => {
            Err(DataError::new(format!("the record is not a CloudEvent: it lacks {name}")))
        }
        None => Ok(()),
    }
}

impl Converter for CloudEventsConverter {
    fn from_connect(
        &self,
        topic: &str,
        value: &SchemaAndValue,
    ) -> Result<Option<Bytes>, DataError> {
        self.from_connect_with(topic, &mut Vec::new(), value)
    }

    fn from_connect_with(
        &self,
        topic: &str,
        headers: &mut Vec<RawHeader>,
        value: &SchemaAndValue,
    ) -> Result<Option<Bytes>, DataError> {
        self.mapping.event(headers, &value.value)?.map_or(Ok(None), |item| self.write(topic, &item))
    }

    fn to_connect(&self, topic: &str, bytes: Option<&Bytes>) -> Result<SchemaAndValue, DataError> {
        match bytes {
            None => Ok(SchemaAndValue::NULL),
            Some(bytes) if self.layout == Layout::Avro => self.read_avro(topic, bytes),
            Some(bytes) => self.read_json(topic, bytes),
        }
    }

    fn fetch<'a>(&'a self, what: &'a str) -> BoxFuture<'a, Result<(), DataError>> {
        self.data.fetch(what)
    }
}
