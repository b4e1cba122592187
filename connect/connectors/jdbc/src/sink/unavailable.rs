//! Finds the fields that hold a placeholder for an unchanged large (TOAST) value. Writing one would
//! destroy the stored value.

use connect_api::{ConnectRecord, DataError, Value};
use connect_databases::placeholder::{KEY, NULL_FIELD_HEADER, OLD_KEY_HEADER};

use super::debezium::is_insert_or_read_event;
use super::field::FieldSource;
use super::layout::Layout;
use super::settings::{Action, Settings};
use super::statements::Change;

/// Indexes of a layout's fields.
#[derive(Debug, Default)]
pub(super) struct Matches {
    /// The fields that the row lacks.
    pub(super) unavailable: Vec<usize>,
    /// The first field that equals the placeholder but is written as data.
    pub(super) literal: Option<usize>,
}

/// Finds the placeholders in `row`, which is the flattened value of `record`.
///
/// # Errors
/// If the record cannot be applied without an unavailable field.
pub(super) fn fields(
    settings: &Settings,
    layout: &Layout,
    record: &ConnectRecord,
    row: &Value,
) -> Result<Matches, DataError> {
    let (Some(placeholder), Value::Struct(row)) = (&settings.placeholder, row) else {
        return Ok(Matches::default());
    };
    let is_named_in_header = |name: &str| {
        let mut headers = record.headers.iter().filter(|header| header.key == NULL_FIELD_HEADER);
        headers.any(|header| matches!(&header.value.value, Value::String(text) if *text == name))
    };
    // A key change is a delete and an insert, so no stored value survives it.
    let is_key_change = record.headers.iter().any(|header| header.key == OLD_KEY_HEADER);
    // Other inserts have every value, and any user can type the placeholder's text.
    let is_complete = !is_key_change && is_insert_or_read_event(&record.value.value);
    let mut matches = Matches::default();
    for (position, field) in layout.fields.iter().enumerate() {
        let FieldSource::InValue(index) = field.source else { continue };
        let Some(value) = row.values().get(index) else { continue };
        let member = &row.schema().fields()[index];
        // Converters and transformations can replace null with the field's default.
        let may_be_null = value.is_null() || member.schema.default_value() == Some(value);
        let is_placeholder = placeholder.matches(value);
        if (may_be_null && is_named_in_header(&member.name)) || (is_placeholder && !is_complete) {
            matches.unavailable.push(position);
        } else if is_placeholder && matches.literal.is_none() {
            matches.literal = Some(position);
        }
    }
    let Some(&first) = matches.unavailable.first() else { return Ok(matches) };
    let cause = if first < layout.keys {
        "it is part of the key"
    } else if matches.unavailable.len() == layout.fields.len() {
        "there is no other field to write"
    } else if is_key_change {
        "the row's key changed"
    } else {
        return Ok(matches);
    };
    Err(DataError::new(format!(
        "the large value of {} is unavailable, and {cause}; set REPLICA IDENTITY FULL on the \
         source table, skip this record and snapshot the row again",
        layout.fields[first].name
    )))
}

/// Returns the text to append to the error of an incomplete row that the database rejected.
pub(super) fn remedy(change: &Change) -> String {
    let fields = &change.layout.fields;
    let names: Vec<&str> =
        change.unavailable.iter().map(|index| fields[*index].name.as_str()).collect();
    // In an upsert, a placeholder would overwrite the stored values of other rows.
    let for_this_record = if change.action == Action::Insert {
        format!("set {KEY} to an empty value to write the placeholder")
    } else {
        "skip this record and snapshot the row again".to_owned()
    };
    format!(
        "; the large value of {} is unavailable and was omitted; if it is required, \
         {for_this_record}; REPLICA IDENTITY FULL on the source table avoids this for later changes",
        names.join(", ")
    )
}
