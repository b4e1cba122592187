//! Converts text values to Connect values.

use bytes::Bytes;
use connect_api::{Schema, Struct, Value};

use crate::mapping::time::{self, Unit};
use crate::mapping::{self, Binary, Decimal};
use crate::postgres::text::{self, Interval};

/// Value used by the PostgreSQL JDBC driver, and thus Debezium, for infinite timestamps.
const INFINITY: i64 = 9_223_372_036_825_200_000;
const MINUS_INFINITY: i64 = -9_223_372_036_832_400_000;

#[derive(Debug)]
pub(in crate::postgres) enum Decoder {
    Boolean,
    Int16,
    Int32,
    Int64,
    Float32,
    Float64,
    Text,
    Uuid,
    Bytes(Binary),
    Unknown(Binary),
    Bits,
    Decimal(Decimal),
    Money(Decimal),
    Date,
    IsoDate,
    Time(Unit),
    Timestamp(Unit),
    /// Holds the fractional seconds precision.
    ZonedTimestamp(usize),
    ZonedTime,
    Interval,
    IntervalText,
    HstoreJson,
    HstoreMap,
    Point(Schema),
    Array(Box<Decoder>),
}

impl Decoder {
    pub(in crate::postgres) fn value(&self, bytes: Bytes) -> Option<Value> {
        match self {
            Decoder::Text | Decoder::Uuid => mapping::text(bytes),
            Decoder::Unknown(binary) => Some(binary.value(bytes)),
            Decoder::Bytes(binary) => {
                Some(binary.value(hex::decode(bytes.strip_prefix(b"\\x")?).ok()?.into()))
            }
            _ => self.parse(str::from_utf8(&bytes).ok()?),
        }
    }

    /// Returns whether `text` has a number that the column's schema cannot hold.
    pub(in crate::postgres) fn replaces_with_null(&self, text: &[u8]) -> bool {
        match self {
            Decoder::Decimal(decimal) => decimal.replaces_with_null(text),
            Decoder::Array(item) => item.replaces_with_null(text),
            _ => false,
        }
    }

    fn parse(&self, text: &str) -> Option<Value> {
        let string = |text: String| Value::String(text.into());
        Some(match (self, text) {
            (Decoder::Boolean, _) => Value::Boolean(matches!(text, "t" | "1" | "true")),
            (Decoder::Int16, _) => Value::Int16(text.parse().ok()?),
            (Decoder::Int32, _) => Value::Int32(text.parse().ok()?),
            (Decoder::Int64, _) => Value::Int64(text.parse().ok()?),
            (Decoder::Float32, _) => Value::Float32(text.parse().ok()?),
            (Decoder::Float64, _) => Value::Float64(text.parse().ok()?),
            (Decoder::Bits, _) => Value::Bytes(text::bits(text).into()),
            (Decoder::Decimal(decimal), _) => decimal.value(text)?,
            (Decoder::Money(decimal), _) => decimal.value(&text.replace(['$', ','], ""))?,
            (
                Decoder::IsoDate | Decoder::Timestamp(Unit::IsoTimestamp),
                "infinity" | "-infinity",
            ) => Value::string(text),
            (Decoder::IsoDate, _) => Unit::IsoDate.value(time::read_date(text)?)?,
            (Decoder::Date, "infinity") => Value::Int32(i32::MAX),
            (Decoder::Date, "-infinity") => Value::Int32(i32::MIN),
            (Decoder::Date, _) => Value::Int32(time::read_date(text)?.try_into().ok()?),
            (Decoder::Time(unit), _) => unit.value(time::read_time(text)?)?,
            (Decoder::Timestamp(_) | Decoder::Interval, "infinity") => Value::Int64(INFINITY),
            (Decoder::Timestamp(_) | Decoder::Interval, "-infinity") => {
                Value::Int64(MINUS_INFINITY)
            }
            (Decoder::Timestamp(unit), _) => unit.value(time::read_timestamp(text)?)?,
            (Decoder::ZonedTimestamp(digits), _) => {
                let zoned = time::read_timestamp(text).and_then(|us| time::zoned(us, *digits));
                zoned.unwrap_or_else(|| Value::string(text))
            }
            (Decoder::ZonedTime, _) => string(text::time_in_utc(text)?),
            (Decoder::Interval, _) => Value::Int64(Interval::read(text)?.microseconds()),
            (Decoder::IntervalText, _) => string(
                Interval::read(text)
                    .map_or_else(|| text.to_owned(), |interval| interval.to_string()),
            ),
            (Decoder::HstoreJson, _) => {
                string(serde_json::Value::from_iter(text::hstore(text)?).to_string())
            }
            (Decoder::HstoreMap, _) => {
                let pairs = text::hstore(text)?.into_iter();
                Value::Map(
                    pairs
                        .map(|(key, value)| (string(key), value.map_or(Value::Null, string)))
                        .collect(),
                )
            }
            (Decoder::Point(schema), _) => point(schema, text)?,
            (Decoder::Array(decoder), _) => {
                let item = |item: Option<String>| {
                    item.map_or(Some(Value::Null), |text| decoder.value(text.into()))
                };
                Value::Array(text::array(text)?.into_iter().map(item).collect::<Option<_>>()?)
            }
            (Decoder::Text | Decoder::Uuid | Decoder::Bytes(_) | Decoder::Unknown(_), _) => {
                return None;
            }
        })
    }
}

fn point(schema: &Schema, text: &str) -> Option<Value> {
    let (x, y) = text.strip_prefix('(')?.strip_suffix(')')?.split_once(',')?;
    let (x, y): (f64, f64) = (x.parse().ok()?, y.parse().ok()?);
    // Well-known binary: little-endian, geometry type 1 (point).
    let wkb = [&[1, 1, 0, 0, 0][..], &x.to_le_bytes(), &y.to_le_bytes()].concat();
    let values = vec![Value::Float64(x), Value::Float64(y), Value::Bytes(wkb.into()), Value::Null];
    Struct::new(schema.clone(), values).ok().map(Value::Struct)
}
