//! Type rules that only expressions need.

use crate::Value;
pub(super) use crate::types::expression::Type;
use protocol::TextKind;

impl Type {
    pub(super) fn of(value: &Value) -> Type {
        match value {
            Value::String(text) if text.kind() == TextKind::Timestamp => Type::Timestamp,
            Value::String(text) if text.kind() == TextKind::Duration => Type::Duration,
            other if other.is_decimal() => Type::Decimal,
            other => Type::from(&other.type_of()),
        }
    }

    pub(super) fn is_comparable(&self, other: &Type) -> bool {
        match (self, other) {
            (Type::List(a), Type::List(b)) | (Type::Map(a), Type::Map(b)) => a.is_comparable(b),
            (a, b) => a.join(b).is_some() || (a.is_number() && b.is_number()),
        }
    }

    pub(super) fn is_number(&self) -> bool {
        matches!(self, Type::Int | Type::Double | Type::Decimal)
    }

    pub(super) fn is_time(&self) -> bool {
        matches!(self, Type::Timestamp | Type::Duration)
    }
}
