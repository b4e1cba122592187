//! Operation documentation extracted from the schemas.

use schemars::JsonSchema;
use schemars::generate::SchemaSettings;
use serde_json::Value;

/// Description of an operation and its fields.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Description {
    pub about: String,
    pub fields: Vec<Field>,
}

/// A field of an operation.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Field {
    /// Field path, such as `where` or `branches[].name`.
    pub path: String,
    pub required: bool,
    pub about: String,
}

/// A part of the spec that is documented.
pub trait Described {
    fn description() -> Description;
}

impl<T: JsonSchema> Described for T {
    fn description() -> Description {
        let settings =
            SchemaSettings::openapi3().with(|settings| settings.inline_subschemas = true);
        let schema = settings.into_generator().into_root_schema_for::<T>().to_value();
        let mut fields = Vec::new();
        add_fields(&schema, "", &mut fields);
        Description { about: about(&schema), fields }
    }
}

fn about(schema: &Value) -> String {
    schema.get("description").and_then(Value::as_str).unwrap_or_default().replace('\n', " ")
}

fn add_fields(schema: &Value, prefix: &str, fields: &mut Vec<Field>) {
    let required = schema.get("required").and_then(Value::as_array);
    for (name, field) in schema.get("properties").and_then(Value::as_object).into_iter().flatten() {
        let path = format!("{prefix}{name}");
        let required = required.is_some_and(|required| required.iter().any(|entry| entry == name));
        fields.push(Field { path: path.clone(), required, about: about(field) });
        add_fields(field, &format!("{path}."), fields);
        if let Some(items) = field.get("items") {
            add_fields(items, &format!("{path}[]."), fields);
        }
    }
}
