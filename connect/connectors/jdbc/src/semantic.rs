//! Debezium's semantic types, whose schema name gives a number or string its meaning.

use connect_api::TimeUnit::{self, Micros};
use connect_api::{Schema, TimeKind, TimeType, logical};

use crate::cell::{Cell, Target};

/// Debezium's values for PostgreSQL's infinite timestamps, in every unit.
const INFINITY: i64 = 9_223_372_036_825_200_000;
const NEGATIVE_INFINITY: i64 = -9_223_372_036_832_400_000;

/// The meaning of a field. Dates and times are either counts or ISO 8601 strings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Semantic {
    Date,
    Time(TimeUnit),
    ZonedTime,
    WallClock(TimeUnit),
    Instant(TimeUnit),
    Duration(TimeUnit),
    /// An ISO 8601 period, which only PostgreSQL parses.
    Period,
    /// Little-endian bytes, and the number of bits if it is fixed.
    Bits(Option<u16>),
    Json,
    /// A `jsonb` column of a SQL view.
    Jsonb,
    Uuid,
    Xml,
}

impl Semantic {
    pub(crate) fn from_schema(schema: &Schema) -> Option<Semantic> {
        let name = schema.name()?;
        if let Some(type_) = TimeType::from_debezium_name(name) {
            return Self::from_time_type(type_);
        }
        Some(match name.strip_prefix("io.debezium.")? {
            "data.Bits" => {
                Self::Bits(schema.parameters().get("length").and_then(|n| n.parse().ok()))
            }
            "data.Json" => Self::Json,
            "data.Uuid" => Self::Uuid,
            "data.Xml" => Self::Xml,
            _ => return None,
        })
    }

    /// Returns the type that a SQL view declares for its column.
    pub(crate) fn from_sql_type(schema: &Schema) -> Option<Semantic> {
        match schema.parameters().get(logical::SQL_TYPE)?.as_str() {
            // The names of their schemas can also stand for `json` and `timestamp`.
            "jsonb" => Some(Self::Jsonb),
            "timestamptz" => Some(Self::Instant(Micros)),
            _ => Self::from_schema(schema),
        }
    }

    fn from_time_type(type_: &TimeType) -> Option<Semantic> {
        let unit = type_.unit().unwrap_or(Micros);
        Some(match type_.kind() {
            TimeKind::Date => Self::Date,
            TimeKind::TimeOfDay => Self::Time(unit),
            TimeKind::ZonedTimeOfDay => Self::ZonedTime,
            TimeKind::LocalTimestamp => Self::WallClock(unit),
            TimeKind::Timestamp => Self::Instant(unit),
            TimeKind::Duration => Self::Duration(unit),
            TimeKind::Period => Self::Period,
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
            (Self::Time(unit) | Self::Duration(unit), Cell::Int(n)) => {
                Cell::Time(unit.convert(n, Micros)?)
            }
            (Self::WallClock(_), Cell::Int(INFINITY)) => Cell::Text("infinity".into()),
            (Self::WallClock(_), Cell::Int(NEGATIVE_INFINITY)) => Cell::Text("-infinity".into()),
            (Self::WallClock(unit), Cell::Int(n)) => Cell::WallClock(unit.convert(n, Micros)?),
            (Self::Instant(unit), Cell::Int(n)) => Cell::Instant(unit.convert(n, Micros)?),
            (Self::Instant(unit), Cell::Text(text)) => {
                match (text.parse(), text.parse::<jiff::Timestamp>()) {
                    (Ok(count), _) => Cell::Instant(unit.convert(count, Micros)?),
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
