//! Logical types: the meaning that a schema gives to a number, a text or bytes.

use connect_api::{Schema, TimeKind, TimeType, TimeUnit, Type as Physical, logical};
use connect_formats::format::LOGICAL_TYPE;
use num_bigint::BigInt;
use sql_types::{Numeric, Result, Type};

use super::invalid_data;

pub(super) const VARIABLE_DECIMAL: &str = "io.debezium.data.VariableScaleDecimal";
pub(super) const UUID: &str = "io.debezium.data.Uuid";
pub(super) const JSON: &str = "io.debezium.data.Json";
/// The parameter of a decimal's schema that holds its number of digits.
pub(super) const PRECISION: &str = "connect.decimal.precision";

/// Debezium's counts for PostgreSQL's infinite timestamps, in any unit.
pub(super) const INFINITY: i64 = 9_223_372_036_825_200_000;
pub(super) const NEG_INFINITY: i64 = -9_223_372_036_832_400_000;

/// More than the unscaled value of the longest `numeric` needs.
const MAX_DECIMAL_BYTES: usize = 64 << 10;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Logical {
    Plain,
    /// The bytes of an unscaled value, with this scale.
    Decimal(i32),
    /// A struct of `scale` and `value`.
    VariableDecimal,
    /// A count of the unit, or else ISO 8601 text.
    Time(TimeKind, Option<TimeUnit>),
    /// The bits of an unsigned 64-bit integer.
    Unsigned,
    Uuid,
    /// A string that contains JSON.
    Json,
}

impl Logical {
    pub(super) fn of(schema: &Schema) -> Self {
        if let Some(scale) = logical::decimal_scale(schema) {
            return Self::Decimal(scale);
        }
        let declared = schema.parameters().get(LOGICAL_TYPE).map(String::as_str);
        match (schema.type_(), schema.name(), declared) {
            (Physical::Struct, Some(VARIABLE_DECIMAL), _) => Self::VariableDecimal,
            (Physical::String, Some(JSON), _) => Self::Json,
            (Physical::String, Some(UUID), _) | (Physical::String, _, Some("uuid")) => Self::Uuid,
            (Physical::Int64, _, Some("uint64")) => Self::Unsigned,
            (_, name, _) => (name.and_then(TimeType::from_connect_name))
                .or_else(|| TimeType::from_name(declared?))
                .map_or(Self::Plain, |time| Self::Time(time.kind(), time.unit())),
        }
    }

    /// Returns the type that holds every value exactly, if it differs from the physical type.
    pub(super) fn sql_type(self) -> Option<Type> {
        match self {
            Self::Plain => None,
            Self::Decimal(_) | Self::VariableDecimal | Self::Unsigned => Some(Type::Numeric),
            Self::Time(TimeKind::Timestamp, _) => Some(Type::TimestampTz),
            Self::Time(TimeKind::LocalTimestamp, _) => Some(Type::Timestamp),
            Self::Time(TimeKind::Date, _) => Some(Type::Date),
            Self::Time(TimeKind::TimeOfDay, _) => Some(Type::Time),
            Self::Time(TimeKind::Duration | TimeKind::Period, _) => Some(Type::Interval),
            // A time of day with an offset stays text, because `timetz` is not supported.
            Self::Time(..) => None,
            Self::Uuid => Some(Type::Uuid),
            Self::Json => Some(Type::Jsonb),
        }
    }
}

/// Converts an unscaled value in big-endian two's complement.
pub(super) fn decimal(unscaled: &[u8], scale: i32) -> Result<Numeric> {
    let is_scale_valid = scale.unsigned_abs() <= u32::from(sql_types::numeric::MAX_SCALE);
    if unscaled.is_empty() || unscaled.len() > MAX_DECIMAL_BYTES || !is_scale_valid {
        return Err(invalid_data("a decimal is empty or too long"));
    }
    Numeric::from_parts(BigInt::from_signed_bytes_be(unscaled), scale)
}
