//! Conversion of a record field to a column.

use connect_api::{DataError, Schema, SinkRecord, Type, Value, logical};

use super::settings::Settings;
use crate::cell::{Cell, SqlType};

/// Decimals of a larger scale lose the zeros at their end: a source gives 127 digits for a
/// `NUMERIC` that declares none.
const MAX_KEPT_SCALE: i32 = 30;

#[derive(Clone, Copy, Debug)]
pub(super) enum Place {
    Topic,
    Partition,
    Offset,
    WholeKey,
    InKey(usize),
    InValue(usize),
}

#[derive(Clone, Debug)]
pub(super) struct Field {
    pub(super) name: String,
    /// For an array, the element type.
    pub(super) type_: SqlType,
    pub(super) is_array: bool,
    pub(super) is_optional: bool,
    /// The type of the column that takes it, once the table is known.
    pub(super) column_type: SqlType,
    place: Place,
    default: Option<Value>,
}

impl Field {
    pub(super) fn new(
        settings: &Settings,
        name: &str,
        schema: &Schema,
        place: Place,
    ) -> Result<Field, DataError> {
        let is_array = schema.type_() == Type::Array;
        let type_ =
            schema.value_schema().filter(|_| is_array).map_or_else(|| sql_type(schema), sql_type);
        let type_ = type_.filter(|type_| {
            settings.database.dialect.column_type(*type_, false, is_array).is_some()
        });
        let type_ = type_.ok_or_else(|| {
            DataError::new(format!(
                "no column takes the field {name}, of type {}; flatten it with a transformation, or leave it out of fields.whitelist",
                schema.type_()
            ))
        })?;
        Ok(Field {
            name: settings.name(name)?,
            type_,
            is_array,
            is_optional: schema.is_optional() || schema.default_value().is_some(),
            column_type: type_,
            place,
            default: schema.default_value().filter(|_| settings.fills_defaults).cloned(),
        })
    }

    pub(super) fn cell(&self, settings: &Settings, record: &SinkRecord) -> Result<Cell, DataError> {
        let value = match self.place {
            Place::Topic => return Ok(Cell::Text(record.original.topic.clone())),
            Place::Partition => return Ok(Cell::Int(record.original.partition.into())),
            Place::Offset => return Ok(Cell::Int(record.offset)),
            Place::WholeKey => &record.record.key.value,
            Place::InKey(at) => member(&record.record.key.value, at),
            Place::InValue(at) => member(&record.record.value.value, at),
        };
        let value = self.default.as_ref().filter(|_| value.is_null()).unwrap_or(value);
        let unfit = || {
            DataError::new(format!("the value of the field {} does not fit its schema", self.name))
        };
        self.convert(settings, value).ok_or_else(unfit)
    }

    fn convert(&self, settings: &Settings, value: &Value) -> Option<Cell> {
        Some(match (value, self.type_) {
            (Value::Null, _) => Cell::Null,
            (Value::Array(items), _) => Cell::Array(
                items.iter().map(|item| self.convert(settings, item)).collect::<Option<_>>()?,
            ),
            (Value::Int32(days), SqlType::Date) => Cell::Date(*days),
            (Value::Int32(ms), SqlType::Time) => Cell::Time(i64::from(*ms) * 1000),
            (Value::Int64(ms), SqlType::WallClock) => {
                settings.database.zone.fit(Cell::Instant(ms.checked_mul(1000)?), self.column_type)
            }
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
            (Value::Map(_) | Value::Struct(_), _) => return None,
        })
    }
}

fn member(value: &Value, at: usize) -> &Value {
    match value {
        Value::Struct(members) => members.values().get(at).unwrap_or(&Value::Null),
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
