//! Normalizes CRDs to a small structural form that matches what the API server returns.
//!
//! Derived schemas are valid JSON Schema, but the API server rejects some constructs
//! (`additionalProperties: false` with properties), warns about unknown formats, and drops others,
//! which GitOps tools would report as permanent drift. This module is independent of the kind.

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::{
    CustomResourceConversion, CustomResourceDefinition, JSONSchemaProps,
};
use schemars::generate::SchemaSettings;
use schemars::{JsonSchema, Schema};
use serde_json::{Map, Value, json};

/// Formats that Kubernetes knows and that mean something in these schemas.
const FORMATS: &[&str] = &["int32", "int64", "double", "float", "date-time", "byte"];

/// Normalizes every version's schema and adds a default status condition with the message
/// `message`.
#[must_use]
pub fn canonical(mut crd: CustomResourceDefinition, message: &str) -> CustomResourceDefinition {
    let names = &mut crd.spec.names;
    names.list_kind = Some(format!("{}List", names.kind));
    crd.spec.conversion =
        Some(CustomResourceConversion { strategy: "None".to_owned(), webhook: None });
    for version in &mut crd.spec.versions {
        let Some(schema) = version.schema.as_mut().and_then(|v| v.open_api_v3_schema.as_mut())
        else {
            continue;
        };
        *schema = canonical_schema(schema, message);
    }
    crd
}

fn canonical_schema(schema: &JSONSchemaProps, message: &str) -> JSONSchemaProps {
    let Ok(mut value) = serde_json::to_value(schema) else { return schema.clone() };
    clean(&mut value);
    if let Some(status) = value.pointer_mut("/properties/status").and_then(Value::as_object_mut) {
        status
            .insert("description".to_owned(), json!("Most recently observed state of the object."));
        status.insert("default".to_owned(), initial_status(message));
    }
    if let Some(spec) = value.pointer_mut("/properties/spec").and_then(Value::as_object_mut) {
        spec.entry("description").or_insert_with(|| json!("Desired state of the object."));
    }
    serde_json::from_value(value).unwrap_or_else(|_| schema.clone())
}

/// Defaults to `Ready=Unknown`, so that tools do not treat an unreconciled object as healthy.
fn initial_status(message: &str) -> Value {
    json!({"conditions": [{
        "type": "Ready",
        "status": "Unknown",
        "reason": "NotReconciled",
        "message": message,
        "lastTransitionTime": "1970-01-01T00:00:00Z",
    }]})
}

fn clean(value: &mut Value) {
    let Some(schema) = value.as_object_mut() else { return };
    schema.remove("title");
    // The API server then prunes nulls before defaulting, as users expect.
    schema.remove("nullable");
    if schema.get("additionalProperties") == Some(&Value::Bool(false)) {
        schema.remove("additionalProperties");
    }
    if schema.get("format").and_then(Value::as_str).is_some_and(|f| !FORMATS.contains(&f)) {
        schema.remove("format");
    }
    if let Some(Value::Array(values)) = schema.get_mut("enum") {
        values.retain(|value| !value.is_null());
    }
    if let Some(Value::String(text)) = schema.get_mut("description") {
        *text = unwrap_lines(text);
    }
    for key in ["items", "additionalProperties"] {
        if let Some(sub) = schema.get_mut(key) {
            clean(sub);
        }
    }
    if let Some(properties) = schema.get_mut("properties").and_then(Value::as_object_mut) {
        clean_all(properties);
    }
}

fn clean_all(properties: &mut Map<String, Value>) {
    for (_, property) in properties.iter_mut() {
        clean(property);
    }
}

/// Unwraps hard-wrapped paragraphs, preserving blank lines.
fn unwrap_lines(text: &str) -> String {
    let paragraphs = text.split("\n\n").map(|p| p.split_whitespace().collect::<Vec<_>>().join(" "));
    paragraphs.collect::<Vec<_>>().join("\n\n")
}

/// Adds the fields of `T` to the schema of a status whose released Rust type cannot gain fields.
pub(crate) fn add_fields<T: JsonSchema>(status: &mut Schema) {
    let settings = SchemaSettings::openapi3().with(|settings| settings.inline_subschemas = true);
    let mut added = settings.into_generator().into_root_schema_for::<T>();
    if let (Some(Value::Object(fields)), Some(Value::Object(added_fields))) =
        (status.get_mut("properties"), added.remove("properties"))
    {
        fields.extend(added_fields);
    }
}
