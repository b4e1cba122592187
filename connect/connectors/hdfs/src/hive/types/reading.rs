//! Whether a query gets the right values from a file whose field has another type than its column.

use super::{MAX_DEPTH, WIDENING, is_wider, split};

pub(in crate::hive) fn can_read(column: &str, file: &str) -> bool {
    can_read_nested(column, file, MAX_DEPTH)
}

fn can_read_nested(column: &str, file: &str, depth: usize) -> bool {
    let Some(depth) = depth.checked_sub(1) else { return true };
    match (split(column), split(file)) {
        (Some(("struct", declared)), Some(("struct", fields))) => {
            fields.iter().filter_map(|field| field.split_once(':')).all(|(name, file)| {
                let mut declared = declared.iter().filter_map(|field| field.split_once(':'));
                declared.any(|(declared, column)| {
                    declared.eq_ignore_ascii_case(name) && can_read_nested(column, file, depth)
                })
            })
        }
        // Hive's own mapping of Avro unions and of maps with non-string keys.
        (Some(("uniontype", _)), Some(("struct", _))) => true,
        (Some(("array", _)), Some(("map", _))) => column.starts_with("array<struct<key:"),
        (Some((kind, declared)), Some((other, parts))) => {
            kind == other
                && declared
                    .iter()
                    .zip(parts)
                    .all(|(column, file)| can_read_nested(column, file, depth))
        }
        (None, None) => can_read_primitive(name(column), name(file)),
        _ => false,
    }
}

/// `decimal` of `decimal(9,2)`.
fn name(type_: &str) -> &str {
    type_.split_once('(').map_or(type_, |(name, _)| name)
}

/// Users and Confluent's connector choose other types for the same bytes.
fn can_read_primitive(column: &str, file: &str) -> bool {
    column == file
        || is_wider(&WIDENING, column, file)
        || matches!(
            (column, file),
            ("varchar" | "char" | "binary", "string")
                | ("string", "binary")
                | ("binary", "decimal")
                | ("int" | "bigint", "date")
                | ("date" | "interval_day_time", "int")
                | ("bigint", "timestamp")
                | ("timestamp", "bigint")
                | ("double", "tinyint" | "smallint" | "int" | "bigint")
        )
}
