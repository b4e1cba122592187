//! The columns that describe a record.

use sql_types::{Datum, Jsonb, Result, Text, Timestamp, Zone, text};

use crate::Record;

#[derive(Clone, Copy, Debug)]
pub(super) enum Metadata {
    Partition,
    Offset,
    Timestamp,
    Headers,
}

impl Metadata {
    pub(super) fn read(self, record: &Record<'_>) -> Result<Datum> {
        Ok(match self {
            Self::Partition => Datum::Int4(record.partition),
            Self::Offset => Datum::Int8(record.offset),
            Self::Timestamp if record.timestamp_ms < 0 => Datum::Null,
            Self::Timestamp => {
                Datum::TimestampTz(Timestamp::from_micros(i128::from(record.timestamp_ms) * 1000)?)
            }
            Self::Headers => Datum::Jsonb(headers(record)?),
        })
    }
}

/// If a name is repeated, the last header counts, as in Kafka's `lastHeader`.
fn headers(record: &Record<'_>) -> Result<Jsonb> {
    let mut members = Vec::new();
    for (name, value) in record.headers.iter() {
        let value = value
            .map_or_else(|| Ok(Jsonb::null()), |it| Ok(Jsonb::string(any_text(it)?.as_str())))?;
        members.push((Text::new(text::reject_nul(&String::from_utf8_lossy(name))?), value));
    }
    Jsonb::object(members)
}

/// Bytes that are not text are written as the text of a `bytea`, to which they can be cast.
pub(super) fn any_text(bytes: &[u8]) -> Result<Text> {
    match str::from_utf8(bytes) {
        Ok(text) if !text.contains('\0') => Ok(Text::new(text)),
        _ => text::to_string(&Datum::Bytea(bytes.into()), Zone::utc()).map(|text| Text::new(&text)),
    }
}
