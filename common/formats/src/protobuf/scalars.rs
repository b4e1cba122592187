//! Protobuf's scalar types, and their wrappers.

use connect_api::{Schema, Type};
use protox::prost_reflect::{Kind, MessageDescriptor};

use super::names;

/// Scalars with their names and Connect types. The first entry for a type is used for writing.
static SCALARS: [(Kind, &str, Type); 15] = [
    (Kind::Double, "double", Type::Float64),
    (Kind::Float, "float", Type::Float32),
    (Kind::Bool, "bool", Type::Boolean),
    (Kind::String, "string", Type::String),
    (Kind::Bytes, "bytes", Type::Bytes),
    (Kind::Int32, "int32", Type::Int32),
    (Kind::Sint32, "sint32", Type::Int32),
    (Kind::Sfixed32, "sfixed32", Type::Int32),
    (Kind::Int64, "int64", Type::Int64),
    (Kind::Sint64, "sint64", Type::Int64),
    (Kind::Sfixed64, "sfixed64", Type::Int64),
    (Kind::Uint32, "uint32", Type::Int64),
    (Kind::Fixed32, "fixed32", Type::Int64),
    (Kind::Uint64, "uint64", Type::Int64),
    (Kind::Fixed64, "fixed64", Type::Int64),
];

/// The messages of `google/protobuf/wrappers.proto` in their order, with the types of their values.
pub(super) const WRAPPERS: [(&str, &str); 9] = [
    ("DoubleValue", "double"),
    ("FloatValue", "float"),
    ("Int64Value", "int64"),
    ("UInt64Value", "uint64"),
    ("Int32Value", "int32"),
    ("UInt32Value", "uint32"),
    ("BoolValue", "bool"),
    ("StringValue", "string"),
    ("BytesValue", "bytes"),
];

/// Returns a scalar's Connect type, and its name unless it is the default for that type.
pub(super) fn connect_type(kind: &Kind) -> Option<(Type, Option<&'static str>)> {
    let (_, name, type_) = SCALARS.iter().find(|(candidate, ..)| candidate == kind)?;
    let default = SCALARS.iter().find(|(.., other)| other == type_)?;
    Some((*type_, (default.1 != *name).then_some(*name)))
}

pub(super) fn name(schema: &Schema) -> Option<&'static str> {
    let source_type = match schema.type_() {
        Type::Int8 | Type::Int16 => Type::Int32,
        other => other,
    };
    let candidates =
        || SCALARS.iter().filter(|(.., type_)| *type_ == source_type).map(|(_, name, _)| *name);
    let declared = schema.parameters().get(names::TYPE);
    candidates()
        .find(|name| declared.is_some_and(|declared| declared == name))
        .or_else(|| candidates().next())
}

/// The short name of the wrapper for a primitive schema.
pub(super) fn wrapper(schema: &Schema) -> Option<&'static str> {
    let scalar = match name(schema)? {
        "sint32" | "sfixed32" => "int32",
        "sint64" | "sfixed64" => "int64",
        "fixed32" => "uint32",
        "fixed64" => "uint64",
        other => other,
    };
    WRAPPERS.iter().find(|(_, wrapped)| *wrapped == scalar).map(|(name, _)| *name)
}

/// The scalar in a message that is a wrapper.
pub(super) fn wrapped(message: &MessageDescriptor) -> Option<Kind> {
    let name = message.full_name().strip_prefix("google.protobuf.")?;
    let (_, scalar) = WRAPPERS.iter().find(|(candidate, _)| *candidate == name)?;
    SCALARS.iter().find(|(_, name, _)| name == scalar).map(|(kind, ..)| kind.clone())
}

/// Returns whether a type can be written as this scalar. Out-of-range values are rejected
/// individually.
pub(super) fn can_represent(kind: &Kind, source_type: Type) -> bool {
    use Type::{Float32, Float64, Int8, Int16, Int32, Int64};
    connect_type(kind).is_some_and(|(target_type, _)| {
        matches!(
            (source_type, target_type),
            (Int8 | Int16 | Int32, Int32 | Int64) | (Float32, Float64)
        ) || source_type == target_type
    })
}
