//! Keeps the bytes of a row's key stable.
//!
//! If a key is written in two ways, its records can be in different partitions and survive each
//! other's compaction. A reader that decodes keys then applies the tombstone of one to the other.

use std::borrow::Cow;

use serde_json::{Value, json};
use sql_types::{Datum, Field, Modifier, Result, Type, Zone};

use super::Sink;

/// Returns the key's columns in which equal numbers can have different scales, and whose exact
/// values the record's value has.
pub(super) fn unscaled_columns(sink: &Sink, value_columns: &[usize]) -> Vec<usize> {
    // The copy number already distinguishes `1.0` from `1.00`.
    let has_copy_number = sink.columns.len() > sink.definition.view.columns.len();
    if sink.is_append_only || has_copy_number {
        return Vec::new();
    }
    let is_unscaled = |index: &usize| {
        let column = &sink.columns[*index];
        column.ty == Type::Numeric && column.modifier.is_none() && value_columns.contains(index)
    };
    sink.key.iter().flatten().copied().filter(is_unscaled).collect()
}

/// Returns the row without trailing zeros in `columns`.
pub(super) fn trim_scales<'a>(row: &'a [Datum], columns: &[usize]) -> Result<Cow<'a, [Datum]>> {
    let mut row = Cow::Borrowed(row);
    for &index in columns {
        if let Datum::Numeric(number) = &row[index] {
            let trimmed = number.trim_scale()?;
            row.to_mut()[index] = Datum::Numeric(trimmed);
        }
    }
    Ok(row)
}

/// Returns what decides the encoding of a field. `zone` is that in which the format writes times.
pub(super) fn describe_field(field: &Field, zone: Option<&Zone>) -> Value {
    let mut element = &field.ty;
    while let Type::Array(inner) = element {
        element = inner;
    }
    let modifier = match field.modifier {
        Some(Modifier::Decimal { precision, scale }) => json!([precision, scale]),
        Some(Modifier::Precision(digits)) => json!([digits]),
        // Only `char(n)` is padded.
        Some(Modifier::Length(length)) if *element == Type::Char => json!([length]),
        Some(Modifier::Length(_)) | None => json!([]),
    };
    let details = match element {
        Type::Record(fields) => fields.iter().map(|it| describe_field(it, zone)).collect(),
        Type::TimestampTz => zone.map(Zone::name).into(),
        _ => Value::Null,
    };
    json!([field.name, field.ty.to_string(), modifier, details])
}
