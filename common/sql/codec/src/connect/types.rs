//! The column types of registered schemas.

use connect_api::{Schema, Type as Physical};
use connect_formats::avro;
use sql_types::{Field, Modifier, Type};

use super::fields;
use crate::logical::{Logical, PRECISION};

/// The name of the struct that stands for a `oneOf` in a JSON Schema.
const JSON_UNION: &str = "io.confluent.connect.json.OneOf";
/// The parameter that `datatype.propagate.source.type` adds to the schema of a captured column.
const SOURCE_TYPE: &str = "__debezium.source.column.type";
/// The character types of PostgreSQL and MySQL.
const TEXT_TYPES: [&str; 10] = [
    "BPCHAR",
    "CHAR",
    "LONGTEXT",
    "MEDIUMTEXT",
    "NAME",
    "NCHAR",
    "NVARCHAR",
    "TEXT",
    "TINYTEXT",
    "VARCHAR",
];
/// PostgreSQL's limit for the precision and the scale of a `numeric`.
const MAX_DECLARED_DIGITS: u16 = 1000;

/// Returns the column for the values of `schema`. Maps, unions and nested arrays are `jsonb`.
pub(crate) fn column_of(name: &str, schema: &Schema) -> Field {
    let logical = Logical::of(schema);
    let ty = logical.sql_type().unwrap_or_else(|| physical_type(schema));
    let modifier = match logical {
        Logical::Decimal(scale) => decimal_modifier(schema, scale),
        _ => None,
    };
    Field { name: name.to_owned(), ty, modifier }
}

/// Describes how the column for `schema` differs from the captured column, if the schema shows it.
pub(crate) fn difference(schema: &Schema) -> Option<&'static str> {
    match (schema.name(), source_type(schema)) {
        (Some("io.debezium.data.Enum"), _) => {
            Some("is an enum, but a view would order its labels as text")
        }
        (Some("io.debezium.time.MicroDuration"), _) => Some(
            "has intervals whose months and days were converted to microseconds, because the \
             connector lacks interval.handling.mode=string (set it, and take a new snapshot)",
        ),
        _ if schema.type_() == Physical::Array => {
            let item = schema.value_schema()?;
            let item_type = source_type(schema).map(|name| name.trim_start_matches('_'));
            difference(item).or_else(|| text_difference(item, item_type?))
        }
        (_, Some(name)) => text_difference(schema, name),
        _ => None,
    }
}

/// A connector also writes `citext`, `inet`, ranges and domains as plain strings.
fn text_difference(schema: &Schema, source_type: &str) -> Option<&'static str> {
    let is_string = schema.type_() == Physical::String && schema.name().is_none();
    (is_string && !TEXT_TYPES.contains(&source_type))
        .then_some("has another type in the database, but a view would compare it as text")
}

fn source_type(schema: &Schema) -> Option<&str> {
    schema.parameters().get(SOURCE_TYPE).map(String::as_str)
}

/// Returns the type of a captured `char(n)` or `varchar`, or of the items of such an array.
fn character_type(schema: &Schema) -> Option<Type> {
    match source_type(schema)?.trim_start_matches('_') {
        "BPCHAR" => Some(Type::Char),
        "VARCHAR" => Some(Type::Varchar),
        _ => None,
    }
}

fn physical_type(schema: &Schema) -> Type {
    match schema.type_() {
        Physical::Boolean => Type::Bool,
        Physical::Int8 | Physical::Int16 => Type::Int2,
        Physical::Int32 => Type::Int4,
        Physical::Int64 => Type::Int8,
        Physical::Float32 => Type::Float4,
        Physical::Float64 => Type::Float8,
        Physical::String => character_type(schema).unwrap_or(Type::Text),
        Physical::Bytes => Type::Bytea,
        Physical::Array => match schema.value_schema() {
            Some(item) if item.type_() != Physical::Array => {
                character_type(schema).unwrap_or_else(|| column_of("", item).ty).array()
            }
            _ => Type::Jsonb,
        },
        Physical::Map => Type::Jsonb,
        Physical::Struct if is_union(schema) || schema.fields().is_empty() => Type::Jsonb,
        Physical::Struct => {
            let columns = fields(schema).map(|(_, field)| column_of(&field.name, &field.schema));
            Type::Record(columns.collect())
        }
    }
}

fn is_union(schema: &Schema) -> bool {
    avro::is_union(schema) || schema.name() == Some(JSON_UNION)
}

fn decimal_modifier(schema: &Schema, scale: i32) -> Option<Modifier> {
    let precision = schema.parameters().get(PRECISION)?.parse().ok()?;
    let scale = i16::try_from(scale).ok()?;
    let is_valid = (1..=MAX_DECLARED_DIGITS).contains(&precision)
        && scale.unsigned_abs() <= MAX_DECLARED_DIGITS;
    is_valid.then_some(Modifier::Decimal { precision, scale })
}
