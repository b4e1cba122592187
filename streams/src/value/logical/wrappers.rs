//! Maps that represent one value: Avro unions, Protobuf wrappers and Debezium's variable-scale
//! decimals. They are recognized by their fields, so they need no mark in state.

use super::binary;
use crate::Value;
use crate::value::Decimal;
use std::borrow::Cow;

/// The field of a Protobuf wrapper, and the primitive members of an Avro union.
const MEMBERS: [&str; 8] =
    ["value", "boolean", "int", "long", "float", "double", "string", "bytes"];

impl Value {
    /// Returns the scalar that a map represents, and any other value unchanged.
    pub(crate) fn unwrapped(&self) -> Cow<'_, Value> {
        self.wrapped().unwrap_or(Cow::Borrowed(self))
    }

    pub(crate) fn wrapped(&self) -> Option<Cow<'_, Value>> {
        let Value::Map(map) = self else { return None };
        let (name, first) = map.first_key_value()?;
        match (map.len(), name.as_str(), first) {
            (_, _, Value::Null | Value::List(_) | Value::Map(_)) => None,
            (1, name, member) if MEMBERS.contains(&name) => Some(Cow::Borrowed(member)),
            (2, "scale", Value::Int(scale)) => {
                let unscaled = self.get("value")?.as_text()?;
                let digits = binary::read_unscaled(unscaled, (*scale).try_into().ok()?)?;
                Some(Cow::Owned(Decimal::parse(&digits)?.into_value()))
            }
            _ => None,
        }
    }
}
