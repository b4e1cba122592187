//! Structs and their schemas: the fields of keys and values that have a schema.

use std::collections::HashSet;

use connect_api::config::{ConfigKey, ConfigType, Importance, Parsed};
use connect_api::{DataError, Field, Schema, SchemaAndValue, SchemaBuilder, Struct, Type, Value};

const REPLACE_NULL: &str = "replace.null.with.default";

/// Whether a field that is null is read as its default value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Nulls {
    Replace,
    Keep,
}

impl Nulls {
    pub(crate) fn key() -> ConfigKey {
        ConfigKey::with_default(REPLACE_NULL, ConfigType::Boolean, "true").doc(
            Importance::Medium,
            "Whether a field that is null and has a default value is given that value.",
        )
    }

    pub(crate) fn from_config(config: &Parsed) -> Nulls {
        if config.is_true(REPLACE_NULL) { Nulls::Replace } else { Nulls::Keep }
    }

    pub(crate) fn read(self, value: Value, schema: &Schema) -> Value {
        match (self, value) {
            (Nulls::Replace, Value::Null) => default_value(schema),
            (_, value) => value,
        }
    }

    pub(crate) fn field(self, input: &Struct, index: usize) -> Value {
        match (input.values().get(index), input.schema().fields().get(index)) {
            (Some(value), Some(field)) => self.read(value.clone(), &field.schema),
            _ => Value::Null,
        }
    }

    pub(crate) fn values(self, input: Struct) -> Vec<Value> {
        let schema = input.schema().clone();
        let values = input.into_values().into_iter().zip(schema.fields());
        values.map(|(value, field)| self.read(value, &field.schema)).collect()
    }
}

/// The default value of a schema, or null.
pub(crate) fn default_value(schema: &Schema) -> Value {
    match schema.default_value() {
        // A schema cannot contain itself, so the default struct's schema lacks the default.
        Some(Value::Struct(inner)) => {
            Struct::new(schema.clone(), inner.values().to_vec()).map_or(Value::Null, Value::Struct)
        }
        other => other.cloned().unwrap_or_default(),
    }
}

/// Returns a value's type name for error messages.
pub(crate) fn kind(value: &Value) -> &'static str {
    value.type_().map_or("null", Type::name)
}

pub(crate) fn require(value: Value) -> Result<Struct, DataError> {
    match value {
        Value::Struct(inner) => Ok(inner),
        other => Err(not_a_struct(&other)),
    }
}

pub(crate) fn not_a_struct(value: &Value) -> DataError {
    DataError::new(format!("expected a struct, which has fields; found {}", kind(value)))
}

/// The index and schema of a field that must be there.
pub(crate) fn find<'a>(schema: &'a Schema, name: &str) -> Result<(usize, &'a Schema), DataError> {
    schema.field(name).ok_or_else(|| DataError::new(format!("the schema has no field {name:?}")))
}

pub(crate) fn make(schema: &Schema, values: Vec<Value>) -> Result<SchemaAndValue, DataError> {
    let value = Value::Struct(Struct::new(schema.clone(), values)?);
    Ok(SchemaAndValue::new(schema.clone(), value))
}

/// Gives a builder the name, version, documentation and parameters of `source`.
pub(crate) fn copy_metadata(source: &Schema, mut builder: SchemaBuilder) -> SchemaBuilder {
    if let Some(name) = source.name() {
        builder = builder.name(name);
    }
    if let Some(version) = source.version() {
        builder = builder.version(version);
    }
    if let Some(doc) = source.doc() {
        builder = builder.doc(doc);
    }
    source.parameters().iter().fold(builder, |builder, (key, value)| builder.parameter(key, value))
}

/// Copies `source` as a required schema without a default.
pub(crate) fn copy(source: &Schema) -> SchemaBuilder {
    let builder = match (source.key_schema(), source.value_schema()) {
        (Some(keys), Some(values)) => SchemaBuilder::map(keys.clone(), values.clone()),
        (None, Some(items)) => SchemaBuilder::array(items.clone()),
        _ => SchemaBuilder::new(source.type_()),
    };
    let fields = source.fields().iter();
    let builder =
        fields.fold(builder, |builder, field| builder.field(&field.name, field.schema.clone()));
    copy_metadata(source, builder)
}

/// Builds a schema. A null `default` means no default.
pub(crate) fn finish(builder: SchemaBuilder, optional: bool, default: Value) -> Schema {
    let builder = if optional { builder.optional() } else { builder };
    if default.is_null() { builder.build() } else { builder.default_value(default).build() }
}

pub(crate) fn struct_builder(
    fields: impl IntoIterator<Item = Field>,
) -> Result<SchemaBuilder, DataError> {
    let mut names = HashSet::new();
    fields.into_iter().try_fold(SchemaBuilder::structure(), |builder, Field { name, schema }| {
        if !names.insert(name.clone()) {
            return Err(DataError::new(format!("the struct would have two fields {name:?}")));
        }
        Ok(builder.field(name, schema))
    })
}

/// Builds a required struct with the metadata of `source` and new fields.
pub(crate) fn with_fields(
    source: &Schema,
    fields: impl IntoIterator<Item = Field>,
) -> Result<Schema, DataError> {
    Ok(copy_metadata(source, struct_builder(fields)?).build())
}

/// Copies `source` with new field types. `convert` converts any default value.
pub(crate) fn retyped(
    source: &Schema,
    fields: Vec<Field>,
    convert: impl FnOnce(Struct) -> Result<Vec<Value>, DataError>,
) -> Result<Schema, DataError> {
    let plain = with_fields(source, fields)?;
    let default = match default_value(source) {
        Value::Struct(default) => make(&plain, convert(default)?)?.value,
        _ => Value::Null,
    };
    Ok(finish(copy(&plain), source.is_optional(), default))
}

/// Some fields of a struct, in their order.
#[derive(Debug)]
pub(crate) struct Selection {
    schema: Schema,
    is_kept: Vec<bool>,
}

impl Selection {
    /// `name` returns a field's new name, or `None` to drop it.
    pub(crate) fn new(
        source: &Schema,
        name: impl Fn(&str) -> Option<String>,
    ) -> Result<Selection, DataError> {
        let kept =
            |field: &Field| Some(Field { name: name(&field.name)?, schema: field.schema.clone() });
        let fields: Vec<Option<Field>> = source.fields().iter().map(kept).collect();
        let is_kept = fields.iter().map(Option::is_some).collect();
        Ok(Selection { schema: with_fields(source, fields.into_iter().flatten())?, is_kept })
    }

    pub(crate) fn apply(&self, values: Vec<Value>) -> Result<SchemaAndValue, DataError> {
        let values = values.into_iter().zip(&self.is_kept);
        make(&self.schema, values.filter_map(|(value, kept)| kept.then_some(value)).collect())
    }
}

/// Adds the field name to an error.
pub(crate) fn with_field_context(name: &str) -> impl FnOnce(DataError) -> DataError {
    move |error| DataError::new(format!("field {name:?}: {error}"))
}
