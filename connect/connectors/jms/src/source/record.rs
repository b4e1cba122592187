//! A message as a record, with the schemas of Confluent's JMS source.

use std::sync::Arc;

use connect_api::{
    ConnectRecord, DataError, OffsetMap, Schema, SchemaAndValue, SchemaBuilder, SourceRecord,
    Struct, Type, Value,
};
use protocol::Str;

use crate::message::{Body, Destination, Incoming, Properties};

/// The fields of a property after `propertyType`, which names the one that has the value.
const PROPERTY_FIELDS: [(&str, Type); 9] = [
    ("boolean", Type::Boolean),
    ("byte", Type::Int8),
    ("short", Type::Int16),
    ("integer", Type::Int32),
    ("long", Type::Int64),
    ("float", Type::Float32),
    ("double", Type::Float64),
    ("string", Type::String),
    ("bytes", Type::Bytes),
];

pub(super) struct RecordBuilder {
    topic: Str,
    /// For messages that name none.
    default_destination: Destination,
    partition: Arc<OffsetMap>,
    key: Schema,
    value: Schema,
    destination: Schema,
    property: Schema,
}

fn struct_schema(name: &str) -> SchemaBuilder {
    SchemaBuilder::structure().name(format!("io.confluent.connect.jms.{name}"))
}

fn optional_text(text: Option<String>) -> Value {
    text.map_or(Value::Null, |text| Value::String(text.into()))
}

impl RecordBuilder {
    pub(super) fn new(topic: Str, default_destination: Destination) -> RecordBuilder {
        let destination = struct_schema("Destination")
            .field("destinationType", Schema::string())
            .field("name", Schema::string());
        let destination = destination.optional().build();
        let mut property = struct_schema("PropertyValue").field("propertyType", Schema::string());
        for (name, type_) in PROPERTY_FIELDS {
            property = property.field(name, SchemaBuilder::new(type_).optional().build());
        }
        let property = property.build();
        let properties = SchemaBuilder::map(Schema::string(), property.clone());
        let value = struct_schema("Value")
            .field("messageID", Schema::string())
            .field("messageType", Schema::string())
            .field("timestamp", Schema::int64())
            .field("deliveryMode", Schema::int32())
            .field("correlationID", Schema::optional_string())
            .field("replyTo", destination.clone())
            .field("destination", destination.clone())
            .field("redelivered", Schema::boolean())
            .field("type", Schema::optional_string())
            .field("expiration", Schema::int64())
            .field("priority", Schema::int32())
            .field("properties", properties.clone().build())
            .field("bytes", Schema::optional_bytes())
            .field("map", properties.optional().build())
            .field("text", Schema::optional_string())
            .build();
        let key = struct_schema("Key").field("messageID", Schema::string()).build();
        RecordBuilder {
            topic,
            default_destination,
            partition: Arc::default(),
            key,
            value,
            destination,
            property,
        }
    }

    pub(super) fn build(&self, message: Incoming) -> Result<SourceRecord, DataError> {
        let (type_, bytes, map, text) = match message.body {
            Body::None => ("message", Value::Null, Value::Null, None),
            Body::Text(text) => ("text", Value::Null, Value::Null, text),
            Body::Bytes(bytes) => ("bytes", Value::Bytes(bytes), Value::Null, None),
            Body::Object(bytes) => ("object", Value::Bytes(bytes), Value::Null, None),
            Body::Map(entries) => ("map", Value::Null, self.properties(entries)?, None),
            Body::Stream(items) => ("stream", Value::Null, self.properties(items)?, None),
        };
        let id = Value::String(message.id.into());
        let fields = vec![
            id.clone(),
            Value::String(type_.into()),
            Value::Int64(message.timestamp),
            Value::Int32(if message.is_persistent { 2 } else { 1 }),
            optional_text(message.correlation_id),
            message.reply_to.map_or(Ok(Value::Null), |to| self.destination(&to))?,
            self.destination(message.destination.as_ref().unwrap_or(&self.default_destination))?,
            Value::Boolean(message.is_redelivered),
            optional_text(message.type_),
            Value::Int64(message.expiration),
            Value::Int32(message.priority),
            self.properties(message.properties)?,
            bytes,
            map,
            text.map_or(Value::Null, Value::String),
        ];
        let record = ConnectRecord {
            topic: self.topic.clone(),
            key: SchemaAndValue::new(self.key.clone(), struct_value(&self.key, vec![id])?),
            value: SchemaAndValue::new(self.value.clone(), struct_value(&self.value, fields)?),
            timestamp_ms: Some(message.timestamp).filter(|timestamp| *timestamp > 0),
            ..ConnectRecord::default()
        };
        Ok(SourceRecord {
            record,
            source_partition: Arc::clone(&self.partition),
            source_offset: OffsetMap::new(),
        })
    }

    fn destination(&self, destination: &Destination) -> Result<Value, DataError> {
        struct_value(
            &self.destination,
            vec![Value::String(destination.kind.name().into()), Value::string(&destination.name)],
        )
    }

    fn properties(&self, properties: Properties) -> Result<Value, DataError> {
        let entries = properties.into_iter().map(|(name, value)| {
            let mut fields = vec![Value::Null; 1 + PROPERTY_FIELDS.len()];
            fields[0] = Value::String("null-value".into());
            if let Some(index) =
                PROPERTY_FIELDS.iter().position(|(_, type_)| value.type_() == Some(*type_))
            {
                (fields[0], fields[1 + index]) =
                    (Value::String(PROPERTY_FIELDS[index].0.into()), value);
            }
            Ok((Value::String(name.into()), struct_value(&self.property, fields)?))
        });
        entries.collect::<Result<_, _>>().map(Value::Map)
    }
}

fn struct_value(schema: &Schema, fields: Vec<Value>) -> Result<Value, DataError> {
    Struct::new(schema.clone(), fields).map(Value::Struct)
}
