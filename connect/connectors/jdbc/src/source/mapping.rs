//! The schema that a column gets, and the values that its cells become.

use connect_api::config::ConfigProblem;
use connect_api::{SchemaBuilder, Type, Value, logical};

use super::keys::{GRANULARITY, NUMERIC, PRECISION};
use crate::cell::{Cell, SqlType};
use crate::keys::Values;
use crate::time::{self, DAY_US, Zone};

/// The scale of a `NUMERIC` that declares none, as in Confluent's connector.
const UNDECLARED_SCALE: i32 = 127;
/// Its precision, which is the most that PostgreSQL can declare. Avro requires at least the scale.
const UNDECLARED_PRECISION: i32 = 1000;

/// Most decimal digits that always fit 64 bits.
const INT64_DIGITS: i32 = 18;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Numeric {
    None,
    PrecisionOnly,
    BestFit,
    BestFitEagerDouble,
}

/// The form that a column's values have in records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Representation {
    Plain(Type),
    Decimal {
        precision: i32,
        scale: i32,
    },
    Date,
    Time,
    Timestamp,
    /// Epoch time in the given units per microsecond, as a number or string.
    Count {
        per_us: i64,
        as_text: bool,
    },
    /// ISO 8601 without a zone, with the given fractional precision.
    Iso {
        digits: usize,
    },
}

impl Representation {
    pub(super) fn schema(self) -> SchemaBuilder {
        let logical = |type_, name: &str| SchemaBuilder::new(type_).name(name).version(1);
        match self {
            Representation::Plain(type_) => SchemaBuilder::new(type_),
            Representation::Decimal { precision, scale } => logical::decimal(scale)
                .parameter("connect.decimal.precision", precision.to_string()),
            Representation::Date => logical(Type::Int32, logical::DATE),
            Representation::Time => logical(Type::Int32, logical::TIME),
            Representation::Timestamp => logical(Type::Int64, logical::TIMESTAMP),
            Representation::Count { as_text: false, .. } => SchemaBuilder::new(Type::Int64),
            Representation::Count { .. } | Representation::Iso { .. } => {
                SchemaBuilder::new(Type::String)
            }
        }
    }
}

#[derive(Debug)]
pub(super) struct Mapping {
    numeric: Numeric,
    timestamps: Representation,
    zone: Zone,
}

impl Mapping {
    pub(super) fn new(values: &Values, zone: Zone) -> Result<Mapping, ConfigProblem> {
        let numerics = [
            ("none", Numeric::None),
            ("precision_only", Numeric::PrecisionOnly),
            ("best_fit", Numeric::BestFit),
            ("best_fit_eager_double", Numeric::BestFitEagerDouble),
        ];
        let numeric = match values.text(NUMERIC) {
            Some(_) => values.choice(NUMERIC, &numerics)?,
            None if values.is_true(PRECISION) => Numeric::PrecisionOnly,
            None => Numeric::None,
        };
        let count = |per_us, as_text| Representation::Count { per_us, as_text };
        let granularities = [
            ("connect_logical", Representation::Timestamp),
            ("micros_long", count(1, false)),
            ("micros_string", count(1, true)),
            ("micros_iso_datetime_string", Representation::Iso { digits: 6 }),
            ("nanos_long", count(1000, false)),
            ("nanos_string", count(1000, true)),
            ("nanos_iso_datetime_string", Representation::Iso { digits: 9 }),
        ];
        Ok(Mapping { numeric, timestamps: values.choice(GRANULARITY, &granularities)?, zone })
    }

    pub(super) fn form(&self, type_: SqlType) -> Representation {
        Representation::Plain(match type_ {
            SqlType::Boolean => Type::Boolean,
            SqlType::Int8 => Type::Int8,
            SqlType::Int16 => Type::Int16,
            SqlType::Int32 => Type::Int32,
            SqlType::Int64 => Type::Int64,
            SqlType::Float32 => Type::Float32,
            SqlType::Float64 => Type::Float64,
            SqlType::Text => Type::String,
            SqlType::Bytes => Type::Bytes,
            SqlType::Decimal(declared) => return decimal_form(self.numeric, declared),
            SqlType::Date => return Representation::Date,
            SqlType::Time => return Representation::Time,
            SqlType::WallClock | SqlType::Instant => return self.timestamps,
        })
    }

    /// None when the form cannot hold the cell.
    #[inline]
    pub(super) fn value(&self, cell: Cell, form: Representation) -> Option<Value> {
        Some(match (form, cell) {
            (_, Cell::Null) => Value::Null,
            (Representation::Plain(Type::Boolean), Cell::Boolean(value)) => Value::Boolean(value),
            (Representation::Plain(Type::Int8), cell) => {
                Value::Int8(cell.number()?.try_into().ok()?)
            }
            (Representation::Plain(Type::Int16), cell) => {
                Value::Int16(cell.number()?.try_into().ok()?)
            }
            (Representation::Plain(Type::Int32), cell) => {
                Value::Int32(cell.number()?.try_into().ok()?)
            }
            (Representation::Plain(Type::Int64), cell) => Value::Int64(cell.number()?),
            (Representation::Plain(Type::Float32), Cell::Float32(bits)) => {
                Value::Float32(f32::from_bits(bits))
            }
            (Representation::Plain(Type::Float64), Cell::Float64(bits)) => {
                Value::Float64(f64::from_bits(bits))
            }
            (Representation::Plain(Type::Float64), Cell::Text(text)) => {
                Value::Float64(text.parse().ok()?)
            }
            (Representation::Plain(Type::String), Cell::Text(text)) => Value::String(text),
            (Representation::Plain(Type::Bytes), Cell::Bytes(bytes)) => Value::Bytes(bytes),
            (Representation::Decimal { scale, .. }, Cell::Text(text)) => {
                Value::Bytes(logical::decimal_from_str(&text, scale)?.into())
            }
            (Representation::Date, Cell::Date(days)) => Value::Int32(days),
            (Representation::Time, Cell::Time(us @ 0..=DAY_US)) => {
                Value::Int32((us / 1000).try_into().ok()?)
            }
            (Representation::Timestamp, cell) => {
                Value::Int64(self.zone.to_instant(&cell)?.div_euclid(1000))
            }
            (Representation::Count { per_us, as_text }, cell) => {
                let count = self.zone.to_instant(&cell)?.checked_mul(per_us)?;
                if as_text { Value::String(count.to_string().into()) } else { Value::Int64(count) }
            }
            (Representation::Iso { digits }, cell) => {
                let time = time::civil(self.zone.fit(cell, SqlType::WallClock).number()?)?;
                Value::String(format!("{time:.digits$}").into())
            }
            _ => return None,
        })
    }
}

fn decimal_form(numeric: Numeric, declared: Option<(i32, i32)>) -> Representation {
    let (precision, scale) = declared.unwrap_or((UNDECLARED_PRECISION, UNDECLARED_SCALE));
    // A negative scale adds zeros before the point.
    let digits = precision.saturating_sub(scale.min(0));
    let is_small = digits <= INT64_DIGITS;
    Representation::Plain(match numeric {
        Numeric::BestFitEagerDouble if scale > 0 => Type::Float64,
        Numeric::BestFit if scale > 0 && is_small => Type::Float64,
        _ if numeric == Numeric::None || scale > 0 || !is_small => {
            // Avro and Parquet need a scale between zero and the precision.
            return Representation::Decimal { precision: digits.max(scale), scale: scale.max(0) };
        }
        _ => match digits {
            ..=2 => Type::Int8,
            3..=4 => Type::Int16,
            5..=9 => Type::Int32,
            _ => Type::Int64,
        },
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn maps_decimals_to_narrowest_allowed_type() {
        let (plain, decimal) = (Representation::Plain, |precision, scale| {
            Representation::Decimal { precision, scale }
        });
        for (numeric, declared, form) in [
            (Numeric::None, Some((2, 0)), decimal(2, 0)),
            (Numeric::PrecisionOnly, Some((2, 0)), plain(Type::Int8)),
            (Numeric::PrecisionOnly, Some((9, 2)), decimal(9, 2)),
            (Numeric::BestFit, Some((2, -3)), plain(Type::Int32)),
            (Numeric::BestFit, Some((18, 0)), plain(Type::Int64)),
            (Numeric::BestFit, Some((18, 2)), plain(Type::Float64)),
            (Numeric::BestFit, Some((19, 2)), decimal(19, 2)),
            (Numeric::BestFit, None, decimal(1000, 127)),
            (Numeric::None, Some((2, -3)), decimal(5, 0)),
            (Numeric::None, Some((2, 5)), decimal(5, 5)),
            (Numeric::BestFitEagerDouble, Some((19, 2)), plain(Type::Float64)),
            (Numeric::BestFitEagerDouble, Some((19, 0)), decimal(19, 0)),
        ] {
            assert_eq!(decimal_form(numeric, declared), form, "{numeric:?} {declared:?}");
        }
    }
}
