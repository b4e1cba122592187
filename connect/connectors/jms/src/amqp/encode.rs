//! A message as a JMS client writes it in AMQP.

use connect_api::Value;
use fe2o3_amqp::types::messaging::annotations::OwnedKey;
use fe2o3_amqp::types::messaging::{
    AmqpValue, ApplicationProperties, Body, Data, Header, Message, MessageAnnotations, MessageId,
    Properties,
};
use fe2o3_amqp::types::primitives::{SimpleValue, Value as Amqp};

use super::{BYTES_MESSAGE, DESTINATION_KIND, MESSAGE_TYPE, TEXT_MESSAGE};
use crate::message::{Destination, Kind, Outgoing, Payload};

pub(super) fn encode(
    message: Outgoing,
    id: String,
    destination: &Destination,
) -> Message<Body<Amqp>> {
    let (type_, content_type, body) = match message.payload {
        Payload::Text(text) => {
            (TEXT_MESSAGE, None, Body::Value(AmqpValue(text.map_or(Amqp::Null, Amqp::String))))
        }
        Payload::Bytes(bytes) => (
            BYTES_MESSAGE,
            Some("application/octet-stream".into()),
            Data(Vec::from(bytes).into()).into(),
        ),
    };
    let annotations =
        [(MESSAGE_TYPE, type_), (DESTINATION_KIND, i8::from(destination.kind == Kind::Topic))];
    let annotations =
        annotations.map(|(name, value)| (OwnedKey::Symbol(name.into()), Amqp::Byte(value)));
    let properties = message.properties.into_iter().map(|(name, value)| match value {
        Value::Int32(number) => (name, SimpleValue::Int(number)),
        Value::Int64(number) => (name, SimpleValue::Long(number)),
        Value::String(text) => (name, SimpleValue::String(text.into())),
        _ => (name, SimpleValue::Null),
    });
    Message {
        header: Some(Header {
            durable: message.is_persistent,
            ttl: message.expiry.map(|(ttl, _)| ttl),
            ..Header::default()
        }),
        delivery_annotations: None,
        message_annotations: Some(MessageAnnotations(annotations.into_iter().collect())),
        properties: Some(Properties {
            message_id: Some(MessageId::String(id)),
            to: Some(destination.name.clone()),
            correlation_id: message.correlation_id.map(MessageId::String),
            content_type,
            absolute_expiry_time: message.expiry.map(|(_, expires_at)| expires_at.into()),
            creation_time: message.timestamp.map(Into::into),
            ..Properties::default()
        }),
        application_properties: Some(ApplicationProperties(properties.collect())),
        body,
        footer: None,
    }
}
