//! Request body parsing.

use serde_json::{Map, Value};

use super::input::{Input, bad_request};
use crate::error::Refusal;
use crate::state::{Candidate, Definition};

impl Input {
    /// Returns the body's non-null members.
    pub(super) fn object(&self) -> Result<Map<String, Value>, Refusal> {
        let body = self.body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&self.body);
        let mut object: Map<String, Value> = serde_json::from_slice(body)
            .map_err(|error| bad_request(format!("the body must be a JSON object: {error}")))?;
        object.retain(|_, value| !value.is_null());
        Ok(object)
    }

    pub(super) fn candidate(&self) -> Result<Candidate, Refusal> {
        let mut body = self.object()?;
        for key in ["metadata", "ruleSet", "schemaTagsToAdd", "schemaTagsToRemove"] {
            if body.remove(key).is_some_and(|value| !is_empty(&value)) {
                return Err(Refusal::Unsupported(format!("\"{key}\"")));
            }
        }
        if !body.get("schema").is_some_and(Value::is_string) {
            let why = "the body needs \"schema\", a string with the schema's text";
            return Err(Refusal::InvalidSchema(why.to_owned()));
        }
        // Clients send 0 or -1 for "any".
        let number =
            |key| match body.get(key).map(|value| value.to_string().trim_matches('"').parse()) {
                Some(Err(_)) => Err(bad_request(format!("\"{key}\" must be a number below 2^31"))),
                given => Ok(given.and_then(Result::ok).filter(|number: &i32| *number > 0)),
            };
        let (id, version) = (number("id")?, number("version")?);
        let definition: Definition = serde_json::from_value(body.into()).map_err(bad_request)?;
        let (subject, normalize) = (self.subject()?, self.flag("normalize")?);
        Ok(Candidate { subject, definition, normalize, id, version })
    }
}

/// Returns whether a value is recursively empty, like `{"tags": {}}`.
fn is_empty(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Array(items) => items.is_empty(),
        Value::Object(members) => members.values().all(is_empty),
        _ => false,
    }
}
