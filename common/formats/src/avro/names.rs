//! Avro names and the names reserved by Confluent's mapping.

use connect_api::{Schema, Type, logical};

/// Record name for unnamed structs. The second gets the suffix `2`.
pub(super) const UNNAMED: &str = "io.confluent.connect.avro.ConnectDefault";
/// The name of a pair in an array that stands for a map.
pub(super) const MAP_ENTRY: &str = "io.confluent.connect.avro.MapEntry";
/// The attribute that marks such a pair if it has another name.
pub(super) const INTERNAL_TYPE: &str = "connect.internal.type";
/// The name of a struct that stands for a union.
pub(super) const UNION: &str = "io.confluent.connect.avro.Union";

// Connect schema parameters. Those ending in a dot are prefixes for a field or enum name.
pub(super) const ENUM: &str = "io.confluent.connect.avro.Enum";
pub(super) const ENUM_DOC: &str = "io.confluent.connect.avro.enum.doc.";
pub(super) const ENUM_DEFAULT: &str = "io.confluent.connect.avro.enum.default.";
pub(super) const RECORD_DOC: &str = "io.confluent.connect.avro.record.doc";
pub(super) const FIELD_DOC: &str = "io.confluent.connect.avro.field.doc.";
/// Marks a default as belonging to the field rather than the type.
pub(super) const FIELD_DEFAULT: &str = "io.confluent.connect.avro.field.default";
pub(super) const FIXED_SIZE: &str = "connect.fixed.size";

pub(super) const DEFAULT_PRECISION: i32 = 64;

/// Connect's logical types, their physical types, and Avro's names for them.
pub(super) const LOGICAL_TYPES: [(&str, Type, &str); 4] = [
    (logical::DECIMAL, Type::Bytes, "decimal"),
    (logical::DATE, Type::Int32, "date"),
    (logical::TIME, Type::Int32, "time-millis"),
    (logical::TIMESTAMP, Type::Int64, "timestamp-millis"),
];

pub(super) fn logical_type(schema: &Schema) -> Option<&'static str> {
    let key = (schema.name()?, schema.type_());
    LOGICAL_TYPES.iter().find(|(name, type_, _)| (*name, *type_) == key).map(|(.., avro)| *avro)
}

/// Returns whether a struct represents a union, with one field per member.
pub fn is_union(schema: &Schema) -> bool {
    schema.type_() == Type::Struct && schema.name() == Some(UNION)
}
