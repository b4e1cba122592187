//! Debezium's semantic types, whose schema name gives a number or string its meaning.

use connect_api::Schema;

use crate::cell::{Cell, Target};

/// Debezium's values for PostgreSQL's infinite timestamps, in every unit.
const INFINITY: i64 = 9_223_372_036_825_200_000;
const NEGATIVE_INFINITY: i64 = -9_223_372_036_832_400_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Unit {
    Millis,
    Micros,
    Nanos,
}

impl Unit {
    fn to_us(self, count: i64) -> Option<i64> {
        match self {
            Unit::Millis => count.checked_mul(1000),
            Unit::Micros => Some(count),
            Unit::Nanos => Some(count.div_euclid(1000)),
        }
    }
}

/// The meaning of a field. Dates and times are either counts or ISO 8601 strings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Semantic {
    Date,
    Time(Unit),
    ZonedTime,
    WallClock(Unit),
    Instant(Unit),
    Duration(Unit),
    /// An ISO 8601 period, which only PostgreSQL parses.
    Period,
    /// Little-endian bytes, and the number of bits if it is fixed.
    Bits(Option<u16>),
    Json,
    Uuid,
    Xml,
}

impl Semantic {
    pub(crate) fn from_schema(schema: &Schema) -> Option<Semantic> {
        Some(match schema.name()?.strip_prefix("io.debezium.")? {
            "time.Date" | "time.IsoDate" => Self::Date,
            "time.Time" => Self::Time(Unit::Millis),
            "time.MicroTime" | "time.IsoTime" => Self::Time(Unit::Micros),
            "time.NanoTime" => Self::Time(Unit::Nanos),
            "time.ZonedTime" => Self::ZonedTime,
            "time.Timestamp" => Self::WallClock(Unit::Millis),
            "time.MicroTimestamp" | "time.IsoTimestamp" => Self::WallClock(Unit::Micros),
            "time.NanoTimestamp" => Self::WallClock(Unit::Nanos),
            "time.ZonedTimestamp" => Self::Instant(Unit::Micros),
            "time.MicroDuration" => Self::Duration(Unit::Micros),
            "time.NanoDuration" => Self::Duration(Unit::Nanos),
            "time.Interval" => Self::Period,
            "data.Bits" => {
                Self::Bits(schema.parameters().get("length").and_then(|n| n.parse().ok()))
            }
            "data.Json" => Self::Json,
            "data.Uuid" => Self::Uuid,
            "data.Xml" => Self::Xml,
            _ => return None,
        })
    }

    /// Decodes a value for a column that would misread its encoding. Other columns store it as is.
    /// Returns `None` on overflow.
    pub(crate) fn decode(self, cell: Cell, target: Target) -> Option<Cell> {
        Some(match (self, cell) {
            (Self::Bits(length), Cell::Bytes(bytes)) if target == Target::BitString => {
                let digits: String = bytes.iter().rev().map(|byte| format!("{byte:08b}")).collect();
                let width = length.map_or(bytes.len().min(1), usize::from);
                Cell::Text(format!("{:0>width$}", digits.trim_start_matches('0')).into())
            }
            (Self::Bits(_), Cell::Bytes(bytes)) if target == Target::BitField => {
                Cell::Bytes(bytes.iter().rev().copied().collect())
            }
            (_, cell) if !target.is_temporal() => cell,
            (Self::Date, Cell::Int(days)) => Cell::Date(days.try_into().ok()?),
            (Self::Time(unit) | Self::Duration(unit), Cell::Int(n)) => Cell::Time(unit.to_us(n)?),
            (Self::WallClock(_), Cell::Int(INFINITY)) => Cell::Text("infinity".into()),
            (Self::WallClock(_), Cell::Int(NEGATIVE_INFINITY)) => Cell::Text("-infinity".into()),
            (Self::WallClock(unit), Cell::Int(n)) => Cell::WallClock(unit.to_us(n)?),
            (Self::Instant(unit), Cell::Int(n)) => Cell::Instant(unit.to_us(n)?),
            (Self::Instant(unit), Cell::Text(text)) => {
                match (text.parse(), text.parse::<jiff::Timestamp>()) {
                    (Ok(count), _) => Cell::Instant(unit.to_us(count)?),
                    (_, Ok(instant)) => Cell::Instant(instant.as_microsecond()),
                    _ => Cell::Text(text),
                }
            }
            // These have no zone despite their suffix, which MySQL rejects.
            (Self::Date | Self::Time(_) | Self::WallClock(_), Cell::Text(text)) => {
                Cell::Text(text.trim_end_matches('Z').to_owned().into())
            }
            (_, cell) => cell,
        })
    }
}
