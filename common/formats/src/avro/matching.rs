//! Compatibility of Avro types with Connect types.

use connect_api::{Schema, Type, logical};

use super::names;
use super::types::{self, Id, Kind, Types};
use crate::identifier;
use crate::model;

/// Match quality, best first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Match {
    SameName,
    SameType,
    /// One of Avro's promotions, such as int to long.
    Promotion,
}

/// Looks at the type itself, and not at its fields or items. `member` is the name that the schema
/// has in a union.
pub(super) fn matching(
    schema: &Schema,
    member: Option<&str>,
    types: &Types,
    id: Id,
) -> Option<Match> {
    let node = &types[id];
    let quality = match (schema.type_(), &node.kind) {
        (Type::Int8 | Type::Int16 | Type::Int32, Kind::Int)
        | (Type::Int64, Kind::Long)
        | (Type::Float32, Kind::Float)
        | (Type::Float64, Kind::Double)
        | (Type::Boolean, Kind::Boolean)
        | (Type::String, Kind::String)
        | (Type::Bytes, Kind::Bytes)
        | (Type::Array, Kind::Array(_))
        | (Type::Struct, Kind::Record(_)) => Match::SameType,
        (Type::Map, Kind::Map(_)) if schema.key_schema()?.type_() == Type::String => {
            Match::SameType
        }
        (Type::Map, Kind::Array(item)) if types::map_entry(types, *item).is_some() => {
            Match::SameType
        }
        (Type::Int8 | Type::Int16 | Type::Int32, Kind::Long | Kind::Float | Kind::Double)
        | (Type::Int64, Kind::Float | Kind::Double)
        | (Type::Float32, Kind::Double)
        | (Type::String, Kind::Enum(_) | Kind::Bytes)
        | (Type::Bytes, Kind::Fixed(_)) => Match::Promotion,
        _ => return None,
    };
    // A different unit or scale would change the value.
    if let (Some(source_type), Some(target_type)) =
        (names::logical_type(schema), node.text("logicalType"))
    {
        let scale = model::int(&node.attributes, "scale").unwrap_or(0);
        let has_other_scale =
            logical::decimal_scale(schema).is_some_and(|source_scale| source_scale != scale);
        if !source_type.eq_ignore_ascii_case(target_type) || has_other_scale {
            return None;
        }
    }
    // Dropping a decimal's scale would change the value.
    if let (Some(scale), None) = (logical::decimal_scale(schema), node.text("logicalType")) {
        let mut declared = model::declared_parameters(&node.attributes);
        if !declared.any(|(name, value)| name == logical::SCALE && value.parse() == Ok(scale)) {
            return None;
        }
    }
    let Some(full_name) = node.name.as_deref() else { return Some(quality) };
    let is_same_name = |name: &str| name == full_name || name == identifier::split(full_name).1;
    Some(if schema.name().is_some_and(is_same_name) || member.is_some_and(is_same_name) {
        Match::SameName
    } else {
        quality
    })
}

/// Describes a schema for error messages.
pub(super) fn label(schema: &Schema) -> String {
    match (names::logical_type(schema), logical::decimal_scale(schema)) {
        (_, Some(scale)) => format!("decimal of scale {scale}"),
        (logical, None) => logical.unwrap_or(schema.type_().name()).to_owned(),
    }
}
