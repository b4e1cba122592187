//! Maps AMQP values to JMS. Types that JMS lacks become wider numbers, text or bytes.

use connect_api::Value;

use crate::json;

#[derive(Debug)]
pub(super) enum Amqp {
    Plain(Value),
    /// The id of a message says whether it is of this type or the next.
    Ulong(u64),
    Uuid([u8; 16]),
    /// Or an array.
    List(Vec<Amqp>),
    Map(Vec<(Amqp, Amqp)>),
}

impl Amqp {
    /// A descriptor is a code or a name.
    pub(super) fn is_descriptor(&self, code: u64, name: &str) -> bool {
        matches!(self, Amqp::Ulong(actual) if *actual == code) || self.text() == Some(name)
    }

    pub(super) fn text(&self) -> Option<&str> {
        let Amqp::Plain(Value::String(text)) = self else { return None };
        Some(text)
    }

    pub(super) fn number(&self) -> Option<i64> {
        match self {
            Amqp::Plain(Value::Int8(number)) => Some((*number).into()),
            Amqp::Plain(Value::Int16(number)) => Some((*number).into()),
            Amqp::Plain(Value::Int32(number)) => Some((*number).into()),
            Amqp::Plain(Value::Int64(number)) => Some(*number),
            _ => None,
        }
    }

    pub(super) fn is_true(&self) -> bool {
        matches!(self, Amqp::Plain(Value::Boolean(true)))
    }
}

pub(super) fn uuid(id: &[u8; 16]) -> String {
    [0..4, 4..6, 6..8, 8..10, 10..16].map(|part| hex::encode(&id[part])).join("-")
}

/// An entry of a map, with its key as text.
pub(super) fn entry((name, item): (Amqp, Amqp)) -> (String, Value) {
    (json::text(None, &value(name)).unwrap_or_default(), primitive(item))
}

/// Lists and maps become JSON.
pub(super) fn primitive(amqp: Amqp) -> Value {
    match value(amqp) {
        nested @ (Value::Array(_) | Value::Map(_)) => {
            Value::String(json::to_json(None, &nested).to_string().into())
        }
        primitive => primitive,
    }
}

fn value(amqp: Amqp) -> Value {
    let text = |text: String| Value::String(text.into());
    match amqp {
        Amqp::Plain(value) => value,
        Amqp::Ulong(number) => {
            number.try_into().map_or_else(|_| text(number.to_string()), Value::Int64)
        }
        Amqp::Uuid(id) => text(uuid(&id)),
        Amqp::List(items) => Value::Array(items.into_iter().map(value).collect()),
        Amqp::Map(map) => {
            Value::Map(map.into_iter().map(|(name, item)| (value(name), value(item))).collect())
        }
    }
}
