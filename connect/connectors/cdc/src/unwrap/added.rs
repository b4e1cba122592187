//! A field of the envelope that is added to the row or to the headers.

use connect_api::{DataError, Schema, SchemaBuilder, Struct, Value};

#[derive(Debug)]
pub(super) struct AddedField {
    pub(super) name: String,
    /// The struct of the envelope that has the field; none for the envelope itself.
    parent: Option<String>,
    field: String,
}

impl AddedField {
    /// Reads `op`, `table`, `source.ts_ms` or `lsn:position`.
    pub(super) fn new(prefix: &str, entry: &str) -> AddedField {
        let (path, name) = entry.split_once(':').unwrap_or((entry, entry));
        let (parent, field) = match path.trim() {
            field @ ("op" | "ts_ms" | "ts_us" | "ts_ns") => (None, field),
            field @ ("id" | "total_order" | "data_collection_order") => {
                (Some("transaction"), field)
            }
            path => path
                .split_once('.')
                .map_or((Some("source"), path), |(parent, field)| (Some(parent), field)),
        };
        let name =
            if entry.contains(':') { name.trim().to_owned() } else { name.replace('.', "_") };
        AddedField {
            name: format!("{prefix}{name}"),
            parent: parent.map(str::to_owned),
            field: field.to_owned(),
        }
    }

    pub(super) fn is_operation(&self) -> bool {
        self.parent.is_none() && self.field == "op"
    }

    pub(super) fn find<'a>(&self, envelope: &'a Struct) -> Result<(&'a Schema, Value), DataError> {
        let missing = || {
            DataError::new(format!(
                "the envelope has no field {} to add as {}",
                self.field, self.name
            ))
        };
        let (schema, values) = match &self.parent {
            None => (envelope.schema(), envelope.values()),
            Some(parent) => {
                let (index, schema) = envelope.schema().field(parent).ok_or_else(missing)?;
                (
                    schema,
                    if let Value::Struct(inner) = &envelope.values()[index] {
                        inner.values()
                    } else {
                        &[]
                    },
                )
            }
        };
        let (index, schema) = schema.field(&self.field).ok_or_else(missing)?;
        Ok((schema, values.get(index).cloned().unwrap_or_default()))
    }
}

pub(super) fn optional(schema: &Schema) -> Result<Schema, DataError> {
    if schema.is_optional() {
        return Ok(schema.clone());
    }
    if !schema.type_().is_primitive() {
        return Err(DataError::new(format!("add.fields cannot add a required {}", schema.type_())));
    }
    let copy =
        schema.name().into_iter().fold(SchemaBuilder::new(schema.type_()), SchemaBuilder::name);
    let copy = schema.version().into_iter().fold(copy, SchemaBuilder::version);
    Ok(schema
        .parameters()
        .iter()
        .fold(copy, |copy, (key, value)| copy.parameter(key, value))
        .optional()
        .build())
}
