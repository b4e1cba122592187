//! The columns that describe a record.

use sql_types::{Datum, Jsonb, Result, Text, Timestamp, Zone, text};
use streams::Input;

#[derive(Clone, Copy, Debug)]
pub(super) enum Metadata {
    Partition,
    Offset,
    Timestamp,
    Headers,
}

impl Metadata {
    pub(super) fn read(self, input: &Input) -> Result<Datum> {
        Ok(match self {
            Self::Partition => Datum::Int4(input.partition),
            Self::Offset => Datum::Int8(input.offset),
            Self::Timestamp if input.timestamp_ms < 0 => Datum::Null,
            Self::Timestamp => {
                Datum::TimestampTz(Timestamp::from_micros(i128::from(input.timestamp_ms) * 1000)?)
            }
            Self::Headers => Datum::Jsonb(headers(input)?),
        })
    }
}

/// If a name is repeated, the last header counts, as in Kafka's `lastHeader`.
fn headers(input: &Input) -> Result<Jsonb> {
    let mut members = Vec::with_capacity(input.headers.len());
    for (name, value) in &input.headers {
        let value = value.as_deref().map_or_else(|| Ok(Jsonb::null()), header_value)?;
        members.push((Text::new(text::reject_nul(name)?), value));
    }
    Jsonb::object(members)
}

/// Bytes that are not text are written as the text of a `bytea`, to which they can be cast.
fn header_value(bytes: &[u8]) -> Result<Jsonb> {
    match str::from_utf8(bytes) {
        Ok(text) if !text.contains('\0') => Ok(Jsonb::string(text)),
        _ => text::to_string(&Datum::Bytea(bytes.into()), Zone::utc()).map(Jsonb::string),
    }
}
