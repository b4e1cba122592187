//! Conversion of snapshot text and binlog data to Connect values.

use bytes::Bytes;
use connect_api::{Schema, Struct, Type, Value};

use super::{ColumnDefault, Field, Kind, Representation};
use crate::cursor::Cursor;
use crate::mapping::{self, time};

impl Representation {
    pub(in crate::mysql) fn integer(&self, number: i128) -> Option<Value> {
        match self {
            Representation::Plain(Type::Int16) => number.try_into().ok().map(Value::Int16),
            Representation::Plain(Type::Int32) => number.try_into().ok().map(Value::Int32),
            Representation::Plain(_) => Some(Value::Int64(number as i64)),
            _ => self.decimal(&number.to_string()),
        }
    }

    pub(in crate::mysql) fn decimal(&self, text: &str) -> Option<Value> {
        let Representation::Decimal(decimal) = self else { return None };
        decimal.value(text)
    }
}

impl Field {
    /// Returns the field's default. An expression becomes zero, or the epoch.
    pub(super) fn default(
        &self,
        form: &Representation,
        schema: &Schema,
        default: &ColumnDefault,
    ) -> Option<Value> {
        let value = match (default, &self.kind) {
            (_, Kind::Geometry) => return None,
            (ColumnDefault::Literal(text), _) => self.read_literal(form, text),
            (ColumnDefault::Expression, Kind::Timestamp(_)) => time::zoned(0, 0),
            (ColumnDefault::Expression, _) => None,
        };
        Some(value.unwrap_or_else(|| mapping::zero(schema)))
    }

    fn read_literal(&self, form: &Representation, text: &str) -> Option<Value> {
        let bytes = match (&self.kind, text.strip_prefix("0x")) {
            (Kind::Text | Kind::Enum(_) | Kind::Set(_), _) => return Some(Value::string(text)),
            (Kind::Bit(bits), _) => {
                let number = u64::from_str_radix(text.trim_matches(['b', '\'']), 2).ok()?;
                number.to_be_bytes()[8_usize.checked_sub(bits.div_ceil(8))?..].to_vec()
            }
            (Kind::Binary { .. }, Some(digits)) => hex::decode(digits).ok()?,
            _ => text.into(),
        };
        self.read_text(form, bytes.into())
    }

    pub(in crate::mysql) fn read_text(&self, form: &Representation, bytes: Bytes) -> Option<Value> {
        let text = || str::from_utf8(&bytes).ok();
        match self.kind {
            Kind::Integer { .. } | Kind::Year => form.integer(text()?.parse().ok()?),
            Kind::Float => Some(Value::Float32(text()?.parse::<f64>().ok()? as f32)),
            Kind::Double => text()?.parse().ok().map(Value::Float64),
            Kind::Decimal { .. } => form.decimal(without_zero_fill(text()?)),
            Kind::Date => self.time(form, time::read_date(text()?)),
            Kind::Time(_) => self.time(form, Some(time::read_time(text()?)?)),
            Kind::DateTime(_) | Kind::Timestamp(_) => {
                self.time(form, time::read_timestamp(text()?))
            }
            Kind::Json => mapping::text(bytes),
            _ => self.read_bytes(form, bytes),
        }
    }

    /// Converts days (dates) or microseconds. A zero date, `None`, becomes null, or the epoch if
    /// the column is required.
    pub(in crate::mysql) fn time(
        &self,
        form: &Representation,
        number: Option<i64>,
    ) -> Option<Value> {
        let Some(number) = number.or(self.is_required.then_some(0)) else {
            return Some(Value::Null);
        };
        match (&self.kind, form) {
            (Kind::Timestamp(digits), _) => time::zoned(number, *digits),
            (_, Representation::Time(unit)) => unit.value(number),
            _ => form.integer(number.into()),
        }
    }

    /// Converts types that are encoded identically in snapshots and the binlog.
    pub(in crate::mysql) fn read_bytes(
        &self,
        form: &Representation,
        bytes: Bytes,
    ) -> Option<Value> {
        match (&self.kind, form) {
            (Kind::Bit(1), _) => Some(Value::Boolean(*bytes.first()? != 0)),
            (Kind::Bit(_), _) => Some(Value::Bytes(bytes.iter().rev().copied().collect())),
            (Kind::Binary { padded_to }, Representation::Binary(binary))
                if bytes.len() < *padded_to =>
            {
                Some(binary.value([&bytes[..], &vec![0; padded_to - bytes.len()]].concat().into()))
            }
            (_, Representation::Binary(binary)) => Some(binary.value(bytes)),
            (_, Representation::Struct(schema)) => {
                let mut geometry = Cursor(bytes);
                let srid = geometry
                    .read_u32_le()
                    .filter(|srid| *srid != 0)
                    .map_or(Value::Null, |srid| Value::Int32(srid as i32));
                Struct::new(schema.clone(), vec![Value::Bytes(geometry.0), srid])
                    .ok()
                    .map(Value::Struct)
            }
            _ => self.charset.decode(bytes).map(Value::String),
        }
    }
}

/// Strips ZEROFILL padding (`007.50` to `7.50`) to match the binlog.
fn without_zero_fill(text: &str) -> &str {
    let is_padding = |pair: &&[u8]| pair[0] == b'0' && pair[1].is_ascii_digit();
    &text[text.as_bytes().windows(2).take_while(is_padding).count()..]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn strips_zerofill_from_decimal() {
        assert_eq!(
            ["007.50", "000.05", "000", "-0.5"].map(without_zero_fill),
            ["7.50", "0.05", "0", "-0.5"]
        );
    }
}
