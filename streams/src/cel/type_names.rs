//! `type(x)`, and the names of types that it is compared with.

use super::builtins::{Args, arg};
use super::op::Result;
use super::pattern::Pattern;
use crate::Value;
use crate::value::Logical;
use protocol::TextKind;

const NAMES: [&str; 11] = [
    "null_type",
    "bool",
    "int",
    "double",
    "decimal",
    "string",
    "bytes",
    "list",
    "map",
    "google.protobuf.Timestamp",
    "google.protobuf.Duration",
];

/// Returns `name` if it is a type name. Type names evaluate to strings.
pub(super) fn type_name(name: &str) -> Option<&'static str> {
    NAMES.into_iter().find(|candidate| *candidate == name)
}

pub(super) fn type_of(args: Args<'_, '_>, _: Option<&Pattern>) -> Result<Value> {
    Ok(Value::text(match arg(args, 0)? {
        Value::Null => "null_type",
        Value::Bool(_) => "bool",
        Value::Int(_) => "int",
        Value::Double(_) => "double",
        value if value.is_decimal() => "decimal",
        value if Logical::of(value).is_some() => "int",
        Value::String(text) => match text.kind() {
            TextKind::Text => "string",
            TextKind::Number => "double",
            TextKind::Timestamp => "google.protobuf.Timestamp",
            TextKind::Duration => "google.protobuf.Duration",
        },
        Value::Bytes(_) => "bytes",
        Value::List(_) => "list",
        Value::Map(_) => "map",
    }))
}
