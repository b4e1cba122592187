//! Helpers shared by Avro and JSON Schema.

use serde_json::Value;

use super::InvalidSchema;

/// Parses JSON up to a depth of 128, which bounds every traversal.
pub(super) fn read(text: &str) -> Result<Value, InvalidSchema> {
    serde_json::from_str(text).map_err(|error| InvalidSchema(format!("it is not JSON: {error}")))
}

/// Sorts object keys recursively.
pub(super) fn sorted(mut value: Value) -> Value {
    value.sort_all_objects();
    value
}
