//! Finds the fields that hold a placeholder for an unchanged large (TOAST) value. Writing one would
//! destroy the stored value.

use connect_api::{ConnectRecord, DataError, Value};
use connect_databases::placeholder::{KEY, NULL_FIELD_HEADER, OLD_KEY_HEADER};

use super::debezium::is_insert_event;
use super::field::{Field, FieldSource};
use super::layout::Layout;
use super::settings::{Action, Settings};
use super::statements::Change;

/// Returns the indexes of the layout's fields that `row` lacks. `row` is the flattened value of
/// `record`.
///
/// # Errors
/// If the record cannot be applied without such a field.
pub(super) fn fields(
    settings: &Settings,
    layout: &Layout,
    record: &ConnectRecord,
    row: &Value,
) -> Result<Vec<usize>, DataError> {
    let (Some(placeholder), Value::Struct(row)) = (&settings.placeholder, row) else {
        return Ok(Vec::new());
    };
    let is_named_in_header = |name: &str| {
        let mut headers = record.headers.iter().filter(|header| header.key == NULL_FIELD_HEADER);
        headers.any(|header| matches!(&header.value.value, Value::String(text) if *text == name))
    };
    let is_unavailable = |field: &Field| {
        let FieldSource::InValue(index) = field.source else { return false };
        let Some(value) = row.values().get(index) else { return false };
        let member = &row.schema().fields()[index];
        // Converters and transformations can replace null with the field's default.
        let may_be_null = value.is_null() || member.schema.default_value() == Some(value);
        (may_be_null && is_named_in_header(&member.name)) || placeholder.matches(value)
    };
    let indexes: Vec<usize> =
        (0..layout.fields.len()).filter(|index| is_unavailable(&layout.fields[*index])).collect();
    let Some(&first) = indexes.first() else { return Ok(indexes) };
    let cause = if first < layout.keys {
        "it is part of the key"
    } else if indexes.len() == layout.fields.len() {
        "there is no other field to write"
    } else if is_key_change(record) {
        "the row's key changed"
    } else {
        return Ok(indexes);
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

/// A key change is a delete and an insert, so no stored value survives it. No other insert has
/// placeholders.
fn is_key_change(record: &ConnectRecord) -> bool {
    record.headers.iter().any(|header| header.key == OLD_KEY_HEADER)
        || is_insert_event(&record.value.value)
}
