//! Maps column values to Connect's data model.

use ::parquet::basic::{ConvertedType, Type as Physical};
use ::parquet::schema::types::Type as Column;
use bytes::Bytes;
use connect_api::{Schema, SchemaBuilder, Type, Value, logical};
use protocol::Str;

use super::decimal::{PRECISION, trim_sign_extension};
use crate::FileError;

/// A physical column value.
#[derive(Clone, Copy, Debug)]
pub(super) enum Stored<'a> {
    Boolean(bool),
    Integer(i64),
    Float(f32),
    Double(f64),
    Bytes(&'a [u8]),
}

/// Conversion for a column's values.
#[derive(Clone, Copy, Debug)]
pub(super) enum Leaf {
    Plain(Type),
    Decimal,
    Unsigned32,
    Unsigned64,
}

impl Leaf {
    /// Returns the conversion and schema for a primitive column. `hint` is the writer's schema.
    pub(super) fn from_column(column: &Column, hint: Option<&Schema>) -> (Leaf, SchemaBuilder) {
        let plain = |type_| (Leaf::Plain(type_), SchemaBuilder::new(type_));
        let named =
            |type_, name| (Leaf::Plain(type_), SchemaBuilder::new(type_).name(name).version(1));
        match (column.get_basic_info().converted_type(), column.get_physical_type()) {
            (ConvertedType::DECIMAL, _) => {
                let precision = column.get_precision().to_string();
                (
                    Leaf::Decimal,
                    logical::decimal(column.get_scale()).parameter(PRECISION, precision),
                )
            }
            (ConvertedType::UTF8 | ConvertedType::ENUM | ConvertedType::JSON, _) => {
                plain(Type::String)
            }
            (ConvertedType::DATE, _) => named(Type::Int32, logical::DATE),
            (ConvertedType::TIME_MILLIS, _) => named(Type::Int32, logical::TIME),
            (ConvertedType::TIMESTAMP_MILLIS, _) => named(Type::Int64, logical::TIMESTAMP),
            (ConvertedType::INT_8, _) => plain(Type::Int8),
            (ConvertedType::INT_16 | ConvertedType::UINT_8, _) => plain(Type::Int16),
            (ConvertedType::UINT_32, _) => (Leaf::Unsigned32, SchemaBuilder::new(Type::Int64)),
            (ConvertedType::UINT_64, _) => (Leaf::Unsigned64, logical::decimal(0)),
            (_, Physical::INT32) => match hint.map(Schema::type_) {
                Some(narrow @ (Type::Int8 | Type::Int16)) => plain(narrow),
                _ => plain(Type::Int32),
            },
            (_, Physical::INT64 | Physical::INT96) => plain(Type::Int64),
            (_, Physical::BOOLEAN) => plain(Type::Boolean),
            (_, Physical::FLOAT) => plain(Type::Float32),
            (_, Physical::DOUBLE) => plain(Type::Float64),
            (_, Physical::BYTE_ARRAY | Physical::FIXED_LEN_BYTE_ARRAY) => plain(Type::Bytes),
        }
    }

    pub(super) fn convert(self, stored: Stored<'_>) -> Result<Value, FileError> {
        let decimal = |unscaled: &[u8]| {
            Some(Value::Bytes(Bytes::copy_from_slice(trim_sign_extension(unscaled))))
        };
        let value = match (self, stored) {
            (Leaf::Plain(Type::Int8), Stored::Integer(n)) => n.try_into().ok().map(Value::Int8),
            (Leaf::Plain(Type::Int16), Stored::Integer(n)) => n.try_into().ok().map(Value::Int16),
            (Leaf::Plain(Type::Int32), Stored::Integer(n)) => n.try_into().ok().map(Value::Int32),
            (Leaf::Plain(_), Stored::Integer(n)) => Some(Value::Int64(n)),
            (Leaf::Unsigned32, Stored::Integer(n)) => Some(Value::Int64(n & i64::from(u32::MAX))),
            (Leaf::Unsigned64, Stored::Integer(n)) => {
                decimal(&i128::from(n.cast_unsigned()).to_be_bytes())
            }
            (Leaf::Decimal, Stored::Integer(n)) => decimal(&n.to_be_bytes()),
            (Leaf::Decimal, Stored::Bytes(unscaled)) => decimal(unscaled),
            (Leaf::Plain(Type::String), Stored::Bytes(bytes)) => {
                std::str::from_utf8(bytes).ok().map(|text| Value::String(Str::copy(text)))
            }
            (_, Stored::Bytes(bytes)) => Some(Value::Bytes(Bytes::copy_from_slice(bytes))),
            (_, Stored::Boolean(flag)) => Some(Value::Boolean(flag)),
            (_, Stored::Float(number)) => Some(Value::Float32(number)),
            (_, Stored::Double(number)) => Some(Value::Float64(number)),
        };
        value.ok_or_else(|| FileError::damaged("a value does not fit the type of its column"))
    }
}
