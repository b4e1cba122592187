//! Validates objects against the CRD schemas and CEL rules. Reports the same messages as the API
//! server, with line numbers.
//!
//! Transition rules (`oldSelf`) and rules with Kubernetes-specific functions (`quantity`, …) are
//! skipped.

use std::collections::HashMap;
use std::sync::{Arc, OnceLock};

use serde_json::Value as Json;

use super::object::{Kind, Location, Origin, ValidationError};
use crate::yaml::{Entry, Node, Position, Value};

/// Substrings that mark a rule as impossible to evaluate locally.
const SERVER_ONLY_TERMS: [&str; 2] = ["oldSelf", "quantity("];

/// Checks a document of `kind` against its definition.
pub(super) fn check(kind: Kind, origin: &Origin) -> Result<(), ValidationError> {
    let Some(schema) = schema(kind) else { return Ok(()) };
    walk(schema, &origin.root, origin.root.at, "the object").map_err(|violation| {
        let location = Location { file: Arc::clone(&origin.file), at: violation.at };
        ValidationError::new(location, violation.message)
    })
}

struct Violation {
    at: Position,
    message: String,
}

/// A constraint that a value does not meet. Except for `Custom`, the text follows its name.
#[derive(Debug, thiserror::Error)]
enum ConstraintError {
    #[error("must have at least {min} {unit}, it has {len}")]
    TooShort { min: u64, unit: &'static str, len: u64 },
    #[error("may have at most {max} {unit}, it has {len}")]
    TooLong { max: u64, unit: &'static str, len: u64 },
    #[error("must be at least {min}, it is {value}")]
    TooSmall { min: f64, value: i64 },
    #[error("must be at most {max}, it is {value}")]
    TooLarge { max: f64, value: i64 },
    #[error("must look like {pattern}, it is '{text}'")]
    Pattern { pattern: String, text: String },
    #[error("breaks the rule {0}")]
    Rule(String),
    /// A rule that has its own message.
    #[error("{0}")]
    Custom(String),
}

fn schema(kind: Kind) -> Option<&'static Json> {
    static SCHEMAS: OnceLock<HashMap<String, Json>> = OnceLock::new();
    let schemas = SCHEMAS.get_or_init(|| {
        crds::all()
            .into_iter()
            .filter_map(|definition| {
                let version = definition.spec.versions.into_iter().next()?;
                let schema = serde_json::to_value(version.schema?.open_api_v3_schema?).ok()?;
                Some((definition.spec.names.kind, schema))
            })
            .collect()
    });
    schemas.get(kind.name())
}

/// Validates `node` recursively. `at` and `name` identify the value in errors.
fn walk(schema: &Json, node: &Node, at: Position, name: &str) -> Result<(), Violation> {
    if matches!(node.value, Value::Null) {
        return Ok(());
    }
    check_bounds(schema, node).and_then(|()| check_rules(schema, node)).map_err(
        |error| match error {
            ConstraintError::Custom(message) => Violation { at, message },
            error => Violation { at, message: format!("{name} {error}") },
        },
    )?;
    match &node.value {
        Value::Map(entries) => entries.iter().try_for_each(|entry| walk_entry(schema, entry)),
        Value::List(items) => {
            let Some(inner) = schema.get("items") else { return Ok(()) };
            items
                .iter()
                .try_for_each(|item| walk(inner, item, item.at, &format!("an item of {name}")))
        }
        _ => Ok(()),
    }
}

fn walk_entry(schema: &Json, entry: &Entry) -> Result<(), Violation> {
    let inner = schema
        .get("properties")
        .and_then(|properties| properties.get(&entry.key))
        .or_else(|| schema.get("additionalProperties"));
    let Some(inner) = inner else { return Ok(()) };
    let at = match entry.node.value {
        Value::Map(_) | Value::List(_) => entry.key_at,
        _ => entry.node.at,
    };
    walk(inner, &entry.node, at, &format!("'{}'", entry.key))
}

fn check_bounds(schema: &Json, node: &Node) -> Result<(), ConstraintError> {
    let number = |key: &str| schema.get(key).and_then(Json::as_f64);
    let count = |key: &str| schema.get(key).and_then(Json::as_u64);
    let check_length = |len: usize, min: &str, max: &str, unit: &'static str| {
        let len = len as u64;
        match (count(min), count(max)) {
            (Some(min), _) if len < min => Err(ConstraintError::TooShort { min, unit, len }),
            (_, Some(max)) if len > max => Err(ConstraintError::TooLong { max, unit, len }),
            _ => Ok(()),
        }
    };
    match &node.value {
        Value::Integer(value) => {
            let as_float = *value as f64;
            match (number("minimum"), number("maximum")) {
                (Some(min), _) if as_float < min => {
                    Err(ConstraintError::TooSmall { min, value: *value })
                }
                (_, Some(max)) if as_float > max => {
                    Err(ConstraintError::TooLarge { max, value: *value })
                }
                _ => Ok(()),
            }
        }
        Value::String(text) => {
            check_length(text.chars().count(), "minLength", "maxLength", "characters")?;
            match schema.get("pattern").and_then(Json::as_str) {
                Some(pattern) if !matches(pattern, text) => Err(ConstraintError::Pattern {
                    pattern: pattern.to_owned(),
                    text: text.clone(),
                }),
                _ => Ok(()),
            }
        }
        Value::List(items) => check_length(items.len(), "minItems", "maxItems", "items"),
        Value::Map(entries) => {
            check_length(entries.len(), "minProperties", "maxProperties", "keys")
        }
        _ => Ok(()),
    }
}

fn matches(pattern: &str, text: &str) -> bool {
    let Ok(program) = cel::Program::compile("text.matches(pattern)") else { return true };
    let mut context = cel::Context::default();
    context.add_variable_from_value("text", text.to_owned());
    context.add_variable_from_value("pattern", pattern.to_owned());
    !matches!(program.execute(&context), Ok(cel::Value::Bool(false)))
}

fn check_rules(schema: &Json, node: &Node) -> Result<(), ConstraintError> {
    let rules = schema.get("x-kubernetes-validations").and_then(Json::as_array);
    for rule in rules.into_iter().flatten() {
        let Some(source) = rule.get("rule").and_then(Json::as_str) else { continue };
        if SERVER_ONLY_TERMS.iter().any(|word| source.contains(word)) {
            continue;
        }
        let Ok(program) = cel::Program::compile(source) else { continue };
        let mut context = cel::Context::default();
        context.add_variable_from_value("self", to_cel(node));
        // Ignore rules that fail to evaluate. The broker or worker validates the object later.
        if let Ok(cel::Value::Bool(false)) = program.execute(&context) {
            let message = rule.get("message").and_then(Json::as_str);
            return Err(match message {
                Some(message) => ConstraintError::Custom(message.to_owned()),
                None => ConstraintError::Rule(source.to_owned()),
            });
        }
    }
    Ok(())
}

fn to_cel(node: &Node) -> cel::Value {
    match &node.value {
        Value::Null => cel::Value::Null,
        Value::Bool(value) => cel::Value::Bool(*value),
        Value::Integer(value) => cel::Value::Int(*value),
        Value::Unsigned(value) => cel::Value::UInt(*value),
        Value::Float(value) => cel::Value::Float(*value),
        Value::String(value) => cel::Value::String(Arc::new(value.clone())),
        Value::List(items) => cel::Value::List(Arc::new(items.iter().map(to_cel).collect())),
        Value::Map(entries) => {
            let map: HashMap<String, cel::Value> =
                entries.iter().map(|entry| (entry.key.clone(), to_cel(&entry.node))).collect();
            cel::Value::Map(map.into())
        }
    }
}
