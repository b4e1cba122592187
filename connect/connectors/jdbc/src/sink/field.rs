//! Conversion of a record field to a column.

use connect_api::{DataError, Schema, SinkRecord, Type, Value, logical};

use super::keys::WHITELIST;
use super::settings::Settings;
use crate::cell::{Cell, SqlType, Target};
use crate::precision::Precision;
use crate::semantic::Semantic;

/// A struct of a scale and an unscaled value.
const VARIABLE_DECIMAL: &str = "io.debezium.data.VariableScaleDecimal";

/// Decimals of a larger scale lose the zeros at their end: a source gives 127 digits for a
/// `NUMERIC` that declares none.
const MAX_KEPT_SCALE: i32 = 30;

#[derive(Clone, Copy, Debug)]
pub(super) enum FieldSource {
    Topic,
    Partition,
    Offset,
    WholeKey,
    InKey(usize),
    WholeValue,
    InValue(usize),
}

#[derive(Clone, Debug)]
pub(super) struct Field {
    pub(super) name: String,
    /// For an array, the element type.
    pub(super) type_: SqlType,
    pub(super) is_array: bool,
    pub(super) is_optional: bool,
    /// Whether the schema declares an instant. A JDBC source's Timestamp can be a local time.
    pub(super) is_instant: bool,
    /// The type of the column that takes it, once the table is known.
    pub(super) target: Target,
    /// The precision of that column.
    pub(super) precision: Precision,
    /// The meaning that decides the type of a new column, unless the field's encoding does.
    pub(super) column_semantic: Option<Semantic>,
    semantic: Option<Semantic>,
    pub(super) source: FieldSource,
    default: Option<Value>,
}

/// A value that its column cannot store. The message completes a sentence about the value.
#[derive(Debug, thiserror::Error)]
enum ValueError {
    #[error("does not fit its schema")]
    SchemaMismatch,
    #[error("is out of range")]
    OutOfRange,
    #[error(
        "is a number without a unit, but its column stores dates or times; convert it with \
         TimestampConverter"
    )]
    NumberAsTime,
    #[error("is a date or time that its column cannot store; change the column's type")]
    IncompatibleTime,
}

impl Field {
    pub(super) fn new(
        settings: &Settings,
        name: &str,
        schema: &Schema,
        source: FieldSource,
    ) -> Result<Field, DataError> {
        let is_array = schema.type_() == Type::Array;
        let element = schema.value_schema().filter(|_| is_array).unwrap_or(schema);
        let is_listed = settings.timestamp_fields.iter().any(|listed| listed == name)
            && matches!(sql_type(element), Some(SqlType::Int64 | SqlType::Text));
        let (semantic, column_semantic) = if is_listed {
            let unit = settings.timestamp_unit;
            (Some(Semantic::Instant(unit)), Some(Semantic::WallClock(unit)))
        } else {
            let semantic = Semantic::from_schema(element);
            let of_event = semantic.filter(|_| settings.events.is_some());
            (semantic, Semantic::from_sql_type(element).or(of_event))
        };
        let type_ = sql_type(element).filter(|type_| {
            settings.database.dialect.column_type(*type_, false, is_array).is_some()
        });
        let type_ = type_.ok_or_else(|| {
            DataError::new(format!(
                "no column takes the field {name}, of type {}; flatten it with a transformation, or leave it out of {}",
                schema.type_(), settings.key(WHITELIST)
            ))
        })?;
        Ok(Field {
            name: settings.name(name)?,
            type_,
            is_array,
            is_optional: schema.is_optional() || schema.default_value().is_some(),
            is_instant: !is_listed && matches!(semantic, Some(Semantic::Instant(_))),
            target: type_.into(),
            precision: Precision::Full,
            column_semantic,
            semantic,
            source,
            default: schema.default_value().filter(|_| settings.fills_defaults).cloned(),
        })
    }

    pub(super) fn cell(&self, settings: &Settings, record: &SinkRecord) -> Result<Cell, DataError> {
        let value = match self.source {
            FieldSource::Topic => return Ok(Cell::Text(record.original.topic.clone())),
            FieldSource::Partition => return Ok(Cell::Int(record.original.partition.into())),
            FieldSource::Offset => return Ok(Cell::Int(record.offset)),
            FieldSource::WholeKey => &record.record.key.value,
            FieldSource::WholeValue => &record.record.value.value,
            FieldSource::InKey(index) => member(&record.record.key.value, index),
            FieldSource::InValue(index) => member(&record.record.value.value, index),
        };
        let value = self.default.as_ref().filter(|_| value.is_null()).unwrap_or(value);
        self.convert(settings, value).map_err(|reason| {
            DataError::new(format!("the value of the field {} {reason}", self.name))
        })
    }

    /// Converts a value for its column. Rejects combinations whose meaning the server would guess.
    fn convert(&self, settings: &Settings, value: &Value) -> Result<Cell, ValueError> {
        if let Value::Array(items) = value {
            let cells = items.iter().map(|item| self.convert(settings, item));
            return cells.collect::<Result<_, _>>().map(Cell::Array);
        }
        let mut cell = self.scalar(value).ok_or(ValueError::SchemaMismatch)?;
        if let Some(semantic) = self.semantic {
            cell = semantic.decode(cell, self.target).ok_or(ValueError::OutOfRange)?;
        }
        let is_number = match cell {
            Cell::Text(_) => matches!(self.type_, SqlType::Decimal(_)),
            _ => matches!(cell, Cell::Int(_) | Cell::Float32(_) | Cell::Float64(_)),
        };
        let zone = &settings.database.zone;
        match (cell, self.target) {
            (_, target) if is_number && target.is_temporal() => Err(ValueError::NumberAsTime),
            (Cell::Date(_), Target::Number | Target::Time | Target::Interval)
            | (
                Cell::Time(_),
                Target::Number | Target::Date | Target::WallClock | Target::Instant,
            )
            | (Cell::WallClock(_) | Cell::Instant(_), Target::Number | Target::Interval) => {
                Err(ValueError::IncompatibleTime)
            }
            (Cell::Boolean(bit), Target::BitString) => Ok(Cell::Int(bit.into())),
            // MySQL compares a `BIT` with bytes by parsing them as decimal digits.
            (Cell::Bytes(bytes), Target::BitField) => {
                let number = bytes.iter().try_fold(0_i64, |number, byte| {
                    number.checked_mul(256).map(|shifted| shifted + i64::from(*byte))
                });
                Ok(number.map_or(Cell::Bytes(bytes), Cell::Int))
            }
            (cell, Target::Instant) => Ok(zone.fit(cell, SqlType::Instant)),
            (cell, Target::Other) if self.is_array => Ok(cell),
            (cell, _) => Ok(zone.fit(cell, SqlType::WallClock)),
        }
    }

    fn scalar(&self, value: &Value) -> Option<Cell> {
        Some(match (value, self.type_) {
            (Value::Null, _) => Cell::Null,
            (Value::Struct(decimal), SqlType::Decimal(None)) => {
                match (decimal.get("value")?, decimal.get("scale")?) {
                    (Value::Bytes(unscaled), Value::Int32(scale))
                        if scale.saturating_abs() <= logical::MAX_SCALE =>
                    {
                        Cell::Text(logical::decimal_to_string(unscaled, *scale)?.into())
                    }
                    _ => return None,
                }
            }
            (Value::Int32(days), SqlType::Date) => Cell::Date(*days),
            (Value::Int32(ms), SqlType::Time) => Cell::Time(i64::from(*ms) * 1000),
            (Value::Int64(ms), SqlType::WallClock) => Cell::Instant(ms.checked_mul(1000)?),
            (Value::Bytes(unscaled), SqlType::Decimal(Some((_, scale)))) => {
                let mut digits = logical::decimal_to_string(unscaled, scale)?;
                if scale > MAX_KEPT_SCALE {
                    digits.truncate(digits.trim_end_matches('0').trim_end_matches('.').len());
                }
                Cell::Text(digits.into())
            }
            (Value::Boolean(value), _) => Cell::Boolean(*value),
            (Value::Int8(number), _) => Cell::Int((*number).into()),
            (Value::Int16(number), _) => Cell::Int((*number).into()),
            (Value::Int32(number), _) => Cell::Int((*number).into()),
            (Value::Int64(number), _) => Cell::Int(*number),
            (Value::Float32(number), _) => Cell::Float32(number.to_bits()),
            (Value::Float64(number), _) => Cell::Float64(number.to_bits()),
            (Value::String(text), _) => Cell::Text(text.clone()),
            (Value::Bytes(bytes), _) => Cell::Bytes(bytes.clone()),
            (Value::Array(_) | Value::Map(_) | Value::Struct(_), _) => return None,
        })
    }
}

fn member(value: &Value, index: usize) -> &Value {
    match value {
        Value::Struct(members) => members.values().get(index).unwrap_or(&Value::Null),
        _ => &Value::Null,
    }
}

fn sql_type(schema: &Schema) -> Option<SqlType> {
    Some(match (schema.type_(), schema.name()) {
        (Type::Bytes, Some(logical::DECIMAL)) => {
            SqlType::Decimal(Some((i32::MAX, logical::decimal_scale(schema)?)))
        }
        (Type::Int32, Some(logical::DATE)) => SqlType::Date,
        (Type::Int32, Some(logical::TIME)) => SqlType::Time,
        (Type::Int64, Some(logical::TIMESTAMP)) => SqlType::WallClock,
        (Type::Struct, Some(VARIABLE_DECIMAL)) => SqlType::Decimal(None),
        (Type::Boolean, _) => SqlType::Boolean,
        (Type::Int8, _) => SqlType::Int8,
        (Type::Int16, _) => SqlType::Int16,
        (Type::Int32, _) => SqlType::Int32,
        (Type::Int64, _) => SqlType::Int64,
        (Type::Float32, _) => SqlType::Float32,
        (Type::Float64, _) => SqlType::Float64,
        (Type::String, _) => SqlType::Text,
        (Type::Bytes, _) => SqlType::Bytes,
        (Type::Array | Type::Map | Type::Struct, _) => return None,
    })
}
