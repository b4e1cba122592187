//! Parquet types for groups and for Connect primitives.

use std::sync::Arc;

use ::parquet::basic::{LogicalType, Repetition, TimeUnit, Type as Physical};
use ::parquet::schema::types::{Type as Column, TypePtr};
use connect_api::{Schema, Type, logical};

use super::decimal::{ARROW_PRECISION, DEFAULT_PRECISION, Decimal};
use super::plan::PlanResult;
use super::shred::Shape;

pub(super) fn group(
    name: &str,
    repetition: Repetition,
    logical_type: Option<LogicalType>,
    fields: Vec<TypePtr>,
) -> PlanResult<TypePtr> {
    let builder = Column::group_type_builder(name).with_repetition(repetition);
    Ok(Arc::new(builder.with_logical_type(logical_type).with_fields(fields).build()?))
}

pub(super) fn leaf(
    name: &str,
    schema: &Schema,
    repetition: Repetition,
    spark_compatible: bool,
) -> PlanResult<(Shape, TypePtr)> {
    let column =
        |physical| Column::primitive_type_builder(name, physical).with_repetition(repetition);
    let (physical, logical_type) = match (schema.type_(), schema.name()) {
        (Type::Bytes, Some(logical::DECIMAL)) => {
            let scale = logical::decimal_scale(schema).filter(|scale| *scale >= 0);
            let scale = scale.ok_or("the scale of a decimal is missing or negative")?;
            let decimal = Decimal::new(schema)?;
            let max_precision = if spark_compatible { DEFAULT_PRECISION } else { ARROW_PRECISION };
            if decimal.precision > max_precision {
                let column =
                    column(Physical::BYTE_ARRAY).with_logical_type(Some(LogicalType::String));
                return Ok((Shape::DecimalText { scale }, Arc::new(column.build()?)));
            }
            let precision = decimal.precision.cast_signed();
            let column = column(Physical::FIXED_LEN_BYTE_ARRAY)
                .with_logical_type(Some(LogicalType::decimal(scale, precision)))
                .with_length(decimal.length as i32)
                .with_precision(precision)
                .with_scale(scale);
            return Ok((Shape::Decimal(decimal), Arc::new(column.build()?)));
        }
        (Type::Int32, Some(logical::DATE)) => (Physical::INT32, Some(LogicalType::Date)),
        (Type::Int32, Some(logical::TIME)) if !spark_compatible => {
            (Physical::INT32, Some(LogicalType::time(true, TimeUnit::MILLIS)))
        }
        (Type::Int64, Some(logical::TIMESTAMP)) => {
            (Physical::INT64, Some(LogicalType::timestamp(true, TimeUnit::MILLIS)))
        }
        (Type::Int8, _) => (Physical::INT32, Some(LogicalType::integer(8, true))),
        (Type::Int16, _) => (Physical::INT32, Some(LogicalType::integer(16, true))),
        (Type::Int32, _) => (Physical::INT32, None),
        (Type::Int64, _) => (Physical::INT64, None),
        (Type::Float32, _) => (Physical::FLOAT, None),
        (Type::Float64, _) => (Physical::DOUBLE, None),
        (Type::Boolean, _) => (Physical::BOOLEAN, None),
        (Type::String, _) => (Physical::BYTE_ARRAY, Some(LogicalType::String)),
        (Type::Bytes, _) => (Physical::BYTE_ARRAY, None),
        (other, _) => return Err(format!("the schema of a {other} lacks its parts").into()),
    };
    let column = column(physical).with_logical_type(logical_type).build()?;
    Ok((Shape::Plain(schema.type_()), Arc::new(column)))
}
