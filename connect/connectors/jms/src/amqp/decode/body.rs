//! Which of JMS's types of messages a body is.

use bytes::Bytes;
use connect_api::Value;
use protocol::Str;

use super::sections::Content;
use crate::amqp::value::{Amqp, entry, primitive};
use crate::amqp::{BYTES_MESSAGE, MAP_MESSAGE, OBJECT_MESSAGE, STREAM_MESSAGE, TEXT_MESSAGE};
use crate::message::Body;

pub(super) fn body(content: Content, type_: Option<i8>, content_type: &str) -> Body {
    match content {
        Content::None | Content::Value(Amqp::Plain(Value::Null)) => empty(type_),
        Content::Data(parts) => match parts.as_slice() {
            [only] => binary(only.clone(), type_, content_type),
            parts => binary(parts.concat().into(), type_, content_type),
        },
        Content::Value(Amqp::Plain(Value::Bytes(bytes))) => binary(bytes, type_, content_type),
        Content::Value(Amqp::Plain(Value::String(text))) => Body::Text(Some(text)),
        Content::Value(Amqp::Map(map)) => Body::Map(map.into_iter().map(entry).collect()),
        Content::Sequence(items) | Content::Value(Amqp::List(items)) => stream(items),
        Content::Value(other) => stream(vec![other]),
    }
}

fn stream(items: Vec<Amqp>) -> Body {
    let items = items.into_iter().enumerate();
    Body::Stream(items.map(|(index, item)| (index.to_string(), primitive(item))).collect())
}

fn empty(type_: Option<i8>) -> Body {
    match type_ {
        Some(TEXT_MESSAGE) => Body::Text(None),
        Some(BYTES_MESSAGE) => Body::Bytes(Bytes::new()),
        Some(MAP_MESSAGE) => Body::Map(Vec::new()),
        Some(STREAM_MESSAGE) => Body::Stream(Vec::new()),
        Some(OBJECT_MESSAGE) => Body::Object(Bytes::new()),
        _ => Body::None,
    }
}

fn binary(bytes: Bytes, type_: Option<i8>, content_type: &str) -> Body {
    let is_text = ["text/", "application/json", "application/xml"]
        .iter()
        .any(|start| content_type.starts_with(start));
    if type_.map_or(is_text, |type_| type_ == TEXT_MESSAGE) {
        Str::from_utf8(bytes.clone()).map_or(Body::Bytes(bytes), |text| Body::Text(Some(text)))
    } else if type_ == Some(OBJECT_MESSAGE)
        || content_type == "application/x-java-serialized-object"
    {
        Body::Object(bytes)
    } else {
        Body::Bytes(bytes)
    }
}
