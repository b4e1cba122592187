//! What the two formats that are written in JSON have in common.

use serde_json::Value;

use super::InvalidSchema;

/// Reads JSON that is nested no more than 128 deep, which limits every walk along it.
pub(super) fn read(text: &str) -> Result<Value, InvalidSchema> {
    serde_json::from_str(text).map_err(|error| InvalidSchema(format!("it is not JSON: {error}")))
}

/// The same value with the keys of all objects in order.
pub(super) fn sorted(mut value: Value) -> Value {
    value.sort_all_objects();
    value
}
