//! Dates, times and timestamps, each as milliseconds since 1970.

use connect_api::logical::{DATE, TIME, TIMESTAMP};
use connect_api::{Schema, SchemaBuilder, Type, Value};

pub(crate) const MS_PER_DAY: i64 = 24 * 60 * 60 * 1000;

pub(crate) fn schema(name: &str) -> SchemaBuilder {
    let type_ = if name == TIMESTAMP { Type::Int64 } else { Type::Int32 };
    SchemaBuilder::new(type_).name(name).version(1)
}

/// Converts a date, time or timestamp value to milliseconds.
pub(crate) fn to_ms(schema: Option<&Schema>, value: &Value) -> Option<i64> {
    match (schema?.name()?, value) {
        (DATE, Value::Int32(days)) => Some(i64::from(*days) * MS_PER_DAY),
        (TIME, Value::Int32(ms)) => Some(i64::from(*ms)),
        (TIMESTAMP, Value::Int64(ms)) => Some(*ms),
        _ => None,
    }
}
