//! The change events of Debezium and of Vltava's change data capture.

use std::borrow::Cow;

use connect_api::{Schema, Value};
use sql_types::jsonb::Value as Json;
use sql_types::{Datum, Error, Field, Result, Uuid};

use super::payload::Payload;
use crate::{Record, in_column, invalid_data, json};

/// Stands for a large (TOAST) value that an update did not change, and that PostgreSQL did not log.
const PLACEHOLDER: &str = "__debezium_unavailable_value";
/// The name-based UUID of the placeholder.
const PLACEHOLDER_UUID: Uuid = Uuid(0xb68a35a7_17ad_35b3_af2a_ae46edb4545a_u128.to_be_bytes());
/// Names a field whose null stands for such a value.
const UNAVAILABLE_HEADER: &str = "__vltava.unavailable";
/// The fields of an event. A relation that declares one of them reads events as they are.
pub(super) const EVENT_FIELDS: [&str; 3] = ["op", "before", "after"];
/// The field with which an unwrapped event marks its row as deleted.
pub(super) const DELETED_FIELD: &str = "__deleted";

#[derive(Debug)]
pub(super) enum Change<'a> {
    Upsert {
        before: Option<Payload<'a>>,
        after: Payload<'a>,
    },
    Delete {
        before: Option<Payload<'a>>,
    },
    /// A message in the database's log, which changes no row.
    Message,
    Truncate,
}

impl<'a> Change<'a> {
    pub(super) fn parse(event: &'a Payload<'_>) -> Result<Self> {
        let [operation, before, after] = members(event, EVENT_FIELDS)?;
        let operation = match &operation {
            Some(Payload::Json(text, _)) => text.trim_matches('"'),
            Some(Payload::Connect(Cow::Borrowed(Value::String(text)), _)) => text.as_str(),
            _ => {
                let error = invalid_data("it is not a change event, because it has no \"op\"");
                return Err(error.with_hint("if the connector unwraps events, remove the envelope"));
            }
        };
        match (operation, after) {
            ("c" | "r" | "u", Some(after)) => Ok(Self::Upsert { before, after }),
            ("c" | "r" | "u", None) => Err(invalid_data("the change event has no \"after\"")),
            ("d", _) => Ok(Self::Delete { before }),
            ("m", _) => Ok(Self::Message),
            ("t", _) => Ok(Self::Truncate),
            _ => Err(invalid_data("the change event has an unknown \"op\"").with_value(operation)),
        }
    }
}

/// Rejects a change event that is read as a row, because its columns would be null.
pub(super) fn reject_event(payload: &Payload<'_>) -> Result<()> {
    let is_event = may_have_field(payload, "op")
        && Change::parse(payload).is_ok()
        && matches!(members(payload, ["source"])?, [Some(source)] if source.has_fields());
    if !is_event {
        return Ok(());
    }
    Err(invalid_data("it is a change event, not a row").with_hint(
        "declare a table WITH (envelope = 'debezium'), or a column \"op\" to read the event itself",
    ))
}

/// Returns whether an unwrapped event marks its row as deleted.
#[inline]
pub(super) fn is_marked_deleted(payload: &Payload<'_>) -> Result<bool> {
    if !may_have_field(payload, DELETED_FIELD) {
        return Ok(false);
    }
    Ok(match members(payload, [DELETED_FIELD])? {
        [Some(Payload::Json(text, _))] => text.trim_matches('"') == "true",
        [Some(Payload::Connect(value, _))] => match &*value {
            Value::String(text) => text.as_str() == "true",
            other => matches!(other, Value::Boolean(true)),
        },
        _ => false,
    })
}

/// Avoids parsing most JSON a second time.
#[inline]
fn may_have_field(payload: &Payload<'_>, name: &str) -> bool {
    match payload {
        Payload::Json(text, _) => text.contains(name),
        Payload::Connect(value, _) => {
            matches!(&**value, Value::Struct(record) if record.get(name).is_some())
        }
        Payload::Csv(..) | Payload::Raw => false,
    }
}

/// Returns the error for [`Change::Truncate`], which does not name the rows that it deletes.
#[cold]
pub(super) fn truncated() -> Error {
    Error::unsupported(
        "TRUNCATE of a captured table",
        "capture a new snapshot into an empty topic, reset the app, and use DELETE in future",
    )
}

/// Returns the members with these names that are not null.
fn members<'a, const N: usize>(
    event: &'a Payload<'_>,
    names: [&str; N],
) -> Result<[Option<Payload<'a>>; N]> {
    let schema_of = |schema: &Option<Schema>, name: &str| -> Option<Schema> {
        Some(schema.as_ref()?.field(name)?.1.clone())
    };
    let found: [Option<Payload<'a>>; N] = match event {
        Payload::Json(text, schema) => {
            let texts = json::members(text, names)?;
            std::array::from_fn(|i| Some(Payload::Json(texts[i]?, schema_of(schema, names[i]))))
        }
        Payload::Connect(value, schema) => names.map(|name| {
            let Value::Struct(record) = &**value else { return None };
            Some(Payload::Connect(Cow::Borrowed(record.get(name)?), schema_of(schema, name)))
        }),
        Payload::Csv(..) | Payload::Raw => names.map(|_| None),
    };
    Ok(found.map(|member| member.filter(|member| !member.is_null())))
}

/// Rejects a placeholder, which would otherwise replace the real value in every view.
#[inline]
pub(super) fn check_available(
    column: &Field,
    value: Option<&Datum>,
    record: &Record<'_>,
) -> Result<()> {
    let is_unavailable = match value {
        None | Some(Datum::Null) => record.headers.iter().any(|(name, field)| {
            let is_column = |field: &[u8]| field.eq_ignore_ascii_case(column.name.as_bytes());
            name == UNAVAILABLE_HEADER.as_bytes() && field.is_some_and(is_column)
        }),
        Some(value) => is_placeholder(value),
    };
    if is_unavailable {
        return Err(in_column(&column.name, unavailable()));
    }
    Ok(())
}

/// Gives the cause of an error that a placeholder has caused in a column of another type.
pub(super) fn explain(error: Error) -> Error {
    if error.value() == Some(PLACEHOLDER) { error.with_hint(UNAVAILABLE_HINT) } else { error }
}

const UNAVAILABLE_HINT: &str =
    "run ALTER TABLE … REPLICA IDENTITY FULL in the database, so that it logs unchanged values";

#[cold]
fn unavailable() -> Error {
    invalid_data("the change omits this large value").with_hint(UNAVAILABLE_HINT)
}

fn is_placeholder(value: &Datum) -> bool {
    match value {
        Datum::Text(text) => text == PLACEHOLDER,
        Datum::Char(text) => text.trim_end() == PLACEHOLDER,
        Datum::Bytea(bytes) => **bytes == *PLACEHOLDER.as_bytes(),
        Datum::Uuid(uuid) => *uuid == PLACEHOLDER_UUID,
        Datum::Jsonb(json) => match json.value() {
            Json::String(text) => text == PLACEHOLDER,
            _ => json.get(PLACEHOLDER).is_some(),
        },
        Datum::Array(items) => is_placeholder_array(items),
        _ => false,
    }
}

/// An array holds the placeholder as its only item, as one number per byte, or as one item per bit.
fn is_placeholder_array(items: &[Datum]) -> bool {
    let bytes = PLACEHOLDER.bytes();
    if let [only] = items {
        return is_placeholder(only);
    }
    if items.len() == PLACEHOLDER.len() {
        return items.iter().zip(bytes).all(|(item, byte)| is_byte(item, byte));
    }
    let bits = bytes.flat_map(|byte| (0..8).rev().map(move |bit| (byte >> bit) & 1 == 1));
    items.iter().map(|item| !item.is_null()).eq(bits)
}

fn is_byte(item: &Datum, byte: u8) -> bool {
    // A time was counted in microseconds or in milliseconds.
    let is_count = |micros: i64| micros == i64::from(byte) || micros == i64::from(byte) * 1000;
    match item {
        Datum::Float4(number) => *number == f32::from(byte),
        Datum::Float8(number) => *number == f64::from(byte),
        Datum::Date(date) => date.0 == i32::from(byte),
        Datum::Time(time) => is_count(time.0),
        Datum::Timestamp(time) | Datum::TimestampTz(time) => is_count(time.0),
        Datum::Interval(interval) => is_count(interval.micros),
        Datum::Int2(_) | Datum::Int4(_) | Datum::Int8(_) => item.as_integer() == Ok(byte.into()),
        _ => false,
    }
}
