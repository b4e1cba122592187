//! Messages and destinations as JMS has them, whichever protocol carries them.

use bytes::Bytes;
use connect_api::Value;
use protocol::Str;

use crate::window::ENTRY_BYTES;

/// The priority of a message that names none.
pub(crate) const DEFAULT_PRIORITY: i32 = 4;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Queue,
    Topic,
}

impl Kind {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Kind::Queue => "queue",
            Kind::Topic => "topic",
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Destination {
    pub(crate) kind: Kind,
    pub(crate) name: String,
}

impl Destination {
    /// Reads an address as brokers write it. One that does not say what it is, is of the kind
    /// `default_kind`.
    pub(crate) fn from_address(address: &str, default_kind: Kind) -> Destination {
        let prefixes = [
            ("queue://", Kind::Queue),
            ("topic://", Kind::Topic),
            ("/queue/", Kind::Queue),
            ("/topic/", Kind::Topic),
        ];
        let found =
            prefixes.iter().find_map(|(prefix, kind)| Some((address.strip_prefix(prefix)?, *kind)));
        let (name, kind) = found.unwrap_or((address, default_kind));
        Destination { kind, name: name.to_owned() }
    }
}

/// Named values that are primitive or null.
pub(crate) type Properties = Vec<(String, Value)>;

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) enum Body {
    #[default]
    None,
    Text(Option<Str>),
    Bytes(Bytes),
    Map(Properties),
    /// The items, named by their positions.
    Stream(Properties),
    /// A Java object, serialized.
    Object(Bytes),
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Incoming {
    pub(crate) id: String,
    /// Milliseconds since 1970, or 0.
    pub(crate) timestamp: i64,
    /// Milliseconds since 1970, or 0.
    pub(crate) expiration: i64,
    pub(crate) is_persistent: bool,
    pub(crate) is_redelivered: bool,
    pub(crate) priority: i32,
    pub(crate) correlation_id: Option<String>,
    pub(crate) type_: Option<String>,
    pub(crate) reply_to: Option<Destination>,
    /// None if it does not say.
    pub(crate) destination: Option<Destination>,
    pub(crate) properties: Properties,
    pub(crate) body: Body,
}

impl Incoming {
    /// About the bytes that its properties and the entries of its body take in a record.
    pub(crate) fn entries_size(&self) -> usize {
        let size = |entries: &Properties| properties_size(entries) + entries.len() * ENTRY_BYTES;
        match &self.body {
            Body::Map(entries) | Body::Stream(entries) => size(&self.properties) + size(entries),
            _ => size(&self.properties),
        }
    }
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Payload {
    Text(Option<String>),
    Bytes(Bytes),
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Outgoing {
    /// Milliseconds since 1970.
    pub(crate) timestamp: Option<i64>,
    /// The milliseconds that it lives, and when they end.
    pub(crate) expiry: Option<(u32, i64)>,
    pub(crate) is_persistent: bool,
    pub(crate) correlation_id: Option<String>,
    /// Strings, ints and longs.
    pub(crate) properties: Properties,
    pub(crate) payload: Payload,
}

impl Outgoing {
    pub(crate) fn size(&self) -> usize {
        let payload = match &self.payload {
            Payload::Text(text) => text.as_ref().map_or(0, String::len),
            Payload::Bytes(bytes) => bytes.len(),
        };
        properties_size(&self.properties) + payload
    }
}

fn properties_size(properties: &Properties) -> usize {
    let size = |value: &Value| match value {
        Value::String(text) => text.len(),
        Value::Bytes(bytes) => bytes.len(),
        _ => 8,
    };
    properties.iter().map(|(name, value)| name.len() + size(value)).sum()
}
