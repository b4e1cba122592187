//! The parameters and results of a lookup.

use connect_api::base64;

use crate::cell::{Cell, Column, SqlType};
use crate::error::DbError;
use crate::time::{DAY_US, civil};

/// A parameter, or the value of a column.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub enum SqlValue {
    Null,
    Boolean(bool),
    Int(i64),
    Float(f64),
    /// The text of an exact number.
    Decimal(String),
    /// Any other type. Times are in ISO 8601, and bytes in Base64.
    Text(String),
    /// Only for a parameter.
    Array(Vec<SqlValue>),
}

impl SqlValue {
    pub(super) fn to_cell(&self) -> Cell {
        match self {
            SqlValue::Null => Cell::Null,
            SqlValue::Boolean(value) => Cell::Boolean(*value),
            SqlValue::Int(number) => Cell::Int(*number),
            SqlValue::Float(number) => Cell::Float64(number.to_bits()),
            SqlValue::Decimal(text) | SqlValue::Text(text) => Cell::Text(text.clone().into()),
            SqlValue::Array(items) => Cell::Array(items.iter().map(SqlValue::to_cell).collect()),
        }
    }

    pub(super) fn read(cell: Cell, column: &Column) -> Result<SqlValue, DbError> {
        let name = &column.name;
        let out_of_range =
            || DbError::Row(format!("the column `{name}` is out of range: cast it to text"));
        let time = |us| civil(us).ok_or_else(out_of_range);
        Ok(match cell {
            Cell::Null => SqlValue::Null,
            Cell::Boolean(value) => SqlValue::Boolean(value),
            Cell::Int(number) => SqlValue::Int(number),
            // Widening would turn 0.1 into 0.10000000149011612.
            Cell::Float32(bits) => SqlValue::Float(
                f32::from_bits(bits).to_string().parse().map_err(|_| out_of_range())?,
            ),
            Cell::Float64(bits) => SqlValue::Float(f64::from_bits(bits)),
            Cell::Text(text) if matches!(column.type_, SqlType::Decimal(_) | SqlType::Int64) => {
                SqlValue::Decimal(text.to_string())
            }
            Cell::Text(text) => SqlValue::Text(text.to_string()),
            Cell::Bytes(bytes) => SqlValue::Text(base64::encode(&bytes)),
            Cell::Date(days) => {
                SqlValue::Text(time(i64::from(days).saturating_mul(DAY_US))?.date().to_string())
            }
            Cell::Time(us @ 0..DAY_US) => SqlValue::Text(time(us)?.time().to_string()),
            Cell::WallClock(us) => SqlValue::Text(time(us)?.to_string()),
            Cell::Instant(us) => SqlValue::Text(format!("{}Z", time(us)?)),
            Cell::Time(_) | Cell::Array(_) => return Err(out_of_range()),
        })
    }
}
