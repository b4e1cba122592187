//! Validates the types of keyword values. Unknown keywords are allowed, as in every draft.

use schema_parser::MAX_NAME_BYTES;
use serde_json::Value;

use super::{Document, TYPES};
use crate::format::InvalidSchema;

impl Document {
    /// Also collects anchors and references.
    pub(super) fn validate(&mut self, schema: &Value, path: &str) -> Result<(), InvalidSchema> {
        if path.len() > MAX_NAME_BYTES {
            let start: String = path.chars().take(80).collect();
            let message = format!("the path has more than {MAX_NAME_BYTES} bytes");
            return Err(InvalidSchema::at(&format!("{start}…"), message));
        }
        let keywords = match schema {
            Value::Bool(_) => return Ok(()),
            Value::Object(keywords) => keywords,
            _ => return Err(InvalidSchema::at(path, "a schema must be an object, true or false")),
        };
        for (keyword, value) in keywords {
            let keyword_path = child_path(path, keyword);
            if let Some(expected) = expected_type(keyword, value) {
                return Err(InvalidSchema::at(
                    &keyword_path,
                    format!("\"{keyword}\" must be {expected}"),
                ));
            }
            match (keyword.as_str(), value) {
                ("$ref", Value::String(target)) => {
                    self.references.push((keyword_path, target.clone()));
                }
                ("$id" | "id", Value::String(id)) => {
                    self.anchors.insert(id.trim_end_matches('#').to_owned(), path.to_owned());
                }
                ("$anchor", Value::String(name)) => {
                    self.anchors.insert(format!("#{name}"), path.to_owned());
                }
                ("allOf" | "anyOf" | "oneOf" | "prefixItems" | "items", Value::Array(all)) => {
                    for (index, schema) in all.iter().enumerate() {
                        self.validate(schema, &format!("{keyword_path}/{index}"))?;
                    }
                }
                (
                    "properties" | "patternProperties" | "definitions" | "$defs"
                    | "dependentSchemas",
                    Value::Object(all),
                ) => {
                    for (name, schema) in all {
                        self.validate(schema, &child_path(&keyword_path, name))?;
                    }
                }
                (
                    "items"
                    | "additionalItems"
                    | "additionalProperties"
                    | "contains"
                    | "not"
                    | "if"
                    | "then"
                    | "else"
                    | "propertyNames"
                    | "unevaluatedItems"
                    | "unevaluatedProperties",
                    _,
                ) => self.validate(value, &keyword_path)?,
                _ => {}
            }
        }
        Ok(())
    }
}

/// The JSON pointer of a member.
pub(super) fn child_path(path: &str, name: &str) -> String {
    format!("{path}/{}", name.replace('~', "~0").replace('/', "~1"))
}

/// Returns the expected type if the keyword's value is invalid.
fn expected_type(keyword: &str, value: &Value) -> Option<&'static str> {
    let all =
        |is_valid: fn(&Value) -> bool| value.as_array().is_some_and(|all| all.iter().all(is_valid));
    let is_type = |value: &Value| value.as_str().is_some_and(|name| TYPES.contains(&name));
    let (is_valid, expected) = match keyword {
        "type" => (
            is_type(value) || all(is_type),
            "null, boolean, integer, number, string, array or object, or an array of those",
        ),
        "required" => (all(Value::is_string), "an array of strings"),
        "enum" | "allOf" | "anyOf" | "oneOf" | "prefixItems" => (value.is_array(), "an array"),
        "properties" | "patternProperties" | "definitions" | "$defs" | "dependencies"
        | "dependentRequired" | "dependentSchemas" => (value.is_object(), "an object"),
        "$ref" | "pattern" => (value.is_string(), "a string"),
        "minimum" | "maximum" => (value.is_number(), "a number"),
        "exclusiveMinimum" | "exclusiveMaximum" => {
            (value.is_number() || value.is_boolean(), "a number")
        }
        "multipleOf" => (value.as_f64().is_some_and(|n| n > 0.0), "a number above 0"),
        "minLength" | "maxLength" | "minItems" | "maxItems" | "minProperties" | "maxProperties" => {
            (value.as_f64().is_some_and(|n| n >= 0.0 && n.fract() == 0.0), "a non-negative integer")
        }
        "uniqueItems" => (value.is_boolean(), "true or false"),
        _ => return None,
    };
    (!is_valid).then_some(expected)
}
