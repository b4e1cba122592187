//! The tables of `information_schema` that have rows.

use sql_expr::environment::{CATALOG_SCHEMA, DATABASE};
use sql_types::{Field, Modifier, Result, Type};

use super::relations::{self, classes, keys, topics};
use super::session::users;
use super::tables;
use crate::classes::{Class, Column, Key, SCHEMAS};
use crate::snapshot::Snapshot;
use crate::types::TypeInfo;

/// The length that PostgreSQL reports for text without a limit.
const UNLIMITED_TEXT_BYTES: i32 = 1 << 30;
const MAX_CHARACTER_BYTES: i32 = 4;
const MAX_SECOND_DIGITS: i32 = 6;

tables! {
    information_schema.schemata = 13382 for (name, owner) in schemas {
        catalog_name: name = DATABASE,
        schema_name: name = name,
        schema_owner: name = owner,
        default_character_set_catalog: name,
        default_character_set_schema: name,
        default_character_set_name: name,
        sql_path: varchar,
    }

    information_schema.tables = 13425 for class in tables_and_views {
        table_catalog: name = DATABASE,
        table_schema: name = class.schema,
        table_name: name = class.name.as_str(),
        table_type: varchar = if class.is_table() { "BASE TABLE" } else { "VIEW" },
        self_referencing_column_name: name,
        reference_generation: varchar,
        user_defined_type_catalog: name,
        user_defined_type_schema: name,
        user_defined_type_name: name,
        is_insertable_into: varchar = "NO",
        is_typed: varchar = "NO",
        commit_action: varchar,
    }

    information_schema.columns = 13295 for (class, column, ty) in columns {
        table_catalog: name = DATABASE,
        table_schema: name = class.schema,
        table_name: name = class.name.as_str(),
        column_name: name = column.field.name.as_str(),
        ordinal_position: int4 = i32::from(column.number),
        column_default: varchar,
        is_nullable: varchar = if column.is_not_null { "NO" } else { "YES" },
        data_type: varchar = if ty.is_array() { "ARRAY".to_owned() } else { ty.format(None) },
        character_maximum_length: int4 = maximum_length(&column.field),
        character_octet_length: int4 = octet_length(&column.field),
        numeric_precision: int4 = numeric_precision(&column.field),
        numeric_precision_radix: int4 = numeric_radix(&column.field),
        numeric_scale: int4 = numeric_scale(&column.field),
        datetime_precision: int4 = datetime_precision(&column.field),
        interval_type: varchar,
        interval_precision: int4,
        character_set_catalog: name,
        character_set_schema: name,
        character_set_name: name,
        collation_catalog: name,
        collation_schema: name,
        collation_name: name,
        domain_catalog: name,
        domain_schema: name,
        domain_name: name,
        udt_catalog: name = DATABASE,
        udt_schema: name = CATALOG_SCHEMA,
        udt_name: name = ty.name.as_str(),
        scope_catalog: name,
        scope_schema: name,
        scope_name: name,
        maximum_cardinality: int4,
        dtd_identifier: name = column.number.to_string(),
        is_self_referencing: varchar = "NO",
        is_identity: varchar = "NO",
        identity_generation: varchar,
        identity_start: varchar,
        identity_increment: varchar,
        identity_maximum: varchar,
        identity_minimum: varchar,
        identity_cycle: varchar = "NO",
        is_generated: varchar = "NEVER",
        generation_expression: varchar,
        is_updatable: varchar = "NO",
    }

    information_schema.table_constraints = 13411 for (class, key) in keys {
        constraint_catalog: name = DATABASE,
        constraint_schema: name = class.schema,
        constraint_name: name = key.name.as_str(),
        table_catalog: name = DATABASE,
        table_schema: name = class.schema,
        table_name: name = class.name.as_str(),
        constraint_type: varchar = "PRIMARY KEY",
        is_deferrable: varchar = "NO",
        initially_deferred: varchar = "NO",
        enforced: varchar = "YES",
        nulls_distinct: varchar,
    }

    information_schema.key_column_usage = 13329 for (class, key, column, position) in key_columns {
        constraint_catalog: name = DATABASE,
        constraint_schema: name = class.schema,
        constraint_name: name = key.name.as_str(),
        table_catalog: name = DATABASE,
        table_schema: name = class.schema,
        table_name: name = class.name.as_str(),
        column_name: name = column.field.name.as_str(),
        ordinal_position: int4 = position,
        position_in_unique_constraint: int4,
    }

    information_schema.constraint_column_usage = 13300 for (class, key, column, _) in key_columns {
        table_catalog: name = DATABASE,
        table_schema: name = class.schema,
        table_name: name = class.name.as_str(),
        column_name: name = column.field.name.as_str(),
        constraint_catalog: name = DATABASE,
        constraint_schema: name = class.schema,
        constraint_name: name = key.name.as_str(),
    }

    information_schema.table_privileges = 13416 for (class, user) in grants {
        grantor: name = user,
        grantee: name = user,
        table_catalog: name = DATABASE,
        table_schema: name = class.schema,
        table_name: name = class.name.as_str(),
        privilege_type: varchar = "SELECT",
        is_grantable: varchar = "NO",
        with_hierarchy: varchar = "YES",
    }

    information_schema.role_table_grants = 13421 for (class, user) in grants {
        grantor: name = user,
        grantee: name = user,
        table_catalog: name = DATABASE,
        table_schema: name = class.schema,
        table_name: name = class.name.as_str(),
        privilege_type: varchar = "SELECT",
        is_grantable: varchar = "NO",
        with_hierarchy: varchar = "YES",
    }

    information_schema.enabled_roles = 13325 for name in users {
        role_name: name = name,
    }
}

fn schemas(snapshot: &Snapshot) -> Result<[(&str, &str); 3]> {
    Ok(SCHEMAS.map(|(name, _)| (name, snapshot.server.user())))
}

fn tables_and_views(snapshot: &Snapshot) -> Result<impl Iterator<Item = &Class>> {
    Ok(classes(snapshot)?.filter(|class| !class.is_index()))
}

fn columns(snapshot: &Snapshot) -> Result<impl Iterator<Item = (&Class, &Column, TypeInfo)>> {
    Ok(relations::columns(snapshot)?.filter(|(class, ..)| !class.is_index()))
}

fn key_columns(snapshot: &Snapshot) -> Result<impl Iterator<Item = (&Class, &Key, &Column, i32)>> {
    Ok(keys(snapshot)?.flat_map(|(class, key)| {
        key.columns.iter().zip(1..).map(move |(column, position)| (class, key, column, position))
    }))
}

fn grants(snapshot: &Snapshot) -> Result<impl Iterator<Item = (&Class, &str)>> {
    Ok(topics(snapshot)?.map(|class| (class, snapshot.server.user())))
}

fn maximum_length(field: &Field) -> Option<i32> {
    match (&field.ty, field.modifier?) {
        (Type::Varchar | Type::Char, Modifier::Length(length)) => length.try_into().ok(),
        _ => None,
    }
}

fn octet_length(field: &Field) -> Option<i32> {
    let limited = maximum_length(field).map(|length| length.saturating_mul(MAX_CHARACTER_BYTES));
    matches!(field.ty, Type::Text | Type::Varchar | Type::Char)
        .then(|| limited.unwrap_or(UNLIMITED_TEXT_BYTES))
}

fn numeric_precision(field: &Field) -> Option<i32> {
    match (&field.ty, field.modifier) {
        (Type::Int2 | Type::Int4 | Type::Int8, _) => Some(i32::from(field.ty.length()) * 8),
        (Type::Float4, _) => Some(f32::MANTISSA_DIGITS.cast_signed()),
        (Type::Float8, _) => Some(f64::MANTISSA_DIGITS.cast_signed()),
        (Type::Numeric, Some(Modifier::Decimal { precision, .. })) => Some(precision.into()),
        _ => None,
    }
}

fn numeric_radix(field: &Field) -> Option<i32> {
    match field.ty {
        Type::Int2 | Type::Int4 | Type::Int8 | Type::Float4 | Type::Float8 => Some(2),
        Type::Numeric => Some(10),
        _ => None,
    }
}

fn numeric_scale(field: &Field) -> Option<i32> {
    match (&field.ty, field.modifier) {
        (Type::Int2 | Type::Int4 | Type::Int8, _) => Some(0),
        (Type::Numeric, Some(Modifier::Decimal { scale, .. })) => Some(scale.into()),
        _ => None,
    }
}

fn datetime_precision(field: &Field) -> Option<i32> {
    match (&field.ty, field.modifier) {
        (Type::Date, _) => Some(0),
        (Type::Array(_), _) => None,
        (_, Some(Modifier::Precision(digits))) => Some(digits.into()),
        (Type::Time | Type::Timestamp | Type::TimestampTz | Type::Interval, _) => {
            Some(MAX_SECOND_DIGITS)
        }
        _ => None,
    }
}
