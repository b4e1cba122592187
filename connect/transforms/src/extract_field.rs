//! `ExtractField`: replaces the key or value with one of its fields.

use connect_api::config::{ConfigDef, Parsed, Validator};
use connect_api::{DataError, Schema, SchemaAndValue, Value};

use crate::cache::Cache;
use crate::maps::{Map, schemaless};
use crate::plugin::FromConfig;
use crate::side::{DataTransform, RecordContext};
use crate::structs::{self, Nulls};
use crate::{keys, path};

const FIELD: &str = "field";
const SYNTAX: &str = "field.syntax.version";

#[derive(Debug)]
pub(crate) struct ExtractField {
    steps: Vec<String>,
    nulls: Nulls,
    /// The index and the schema of the field at each step.
    routes: Cache<Schema, Vec<(usize, Schema)>>,
}

impl FromConfig for ExtractField {
    fn def() -> ConfigDef {
        let doc = "V1: the field is a name. V2: it is a path such as address.city; a name with a dot stands in backticks.";
        let check = |text: &str| match text {
            "V1" | "V2" | "v1" | "v2" => Ok(()),
            _ => Err("String must be one of (case insensitive): V1, V2".to_owned()),
        };
        ConfigDef::new()
            .define(keys::text(FIELD, "The field to extract."))
            .define(Nulls::key())
            .define(keys::text_or(SYNTAX, "V1", doc).check(Validator::Custom(check)))
    }

    fn new(config: &Parsed) -> Result<ExtractField, DataError> {
        let field = keys::get(config, FIELD);
        let steps = match keys::get(config, SYNTAX) {
            "V2" | "v2" => path::steps(field).map_err(|e| keys::invalid(FIELD, e))?,
            _ => vec![field.to_owned()],
        };
        Ok(ExtractField { steps, nulls: Nulls::from_config(config), routes: Cache::default() })
    }
}

impl DataTransform for ExtractField {
    fn transform(
        &self,
        data: SchemaAndValue,
        _: &mut RecordContext,
    ) -> Result<SchemaAndValue, DataError> {
        let SchemaAndValue { schema, mut value } = data;
        let Some(schema) = schema else {
            let inner = |value: Value, step: &String| match value {
                Value::Null => Ok(Value::Null),
                value => Map::require(value).map(|mut map| map.remove(step)),
            };
            return self.steps.iter().try_fold(value, inner).map(schemaless);
        };
        let route = self.routes.get(&schema, || self.route(&schema))?;
        for (step, (index, schema)) in route.iter().enumerate() {
            if value.is_null() {
                break;
            }
            // As in Kafka, a null intermediate struct is always replaced by its default.
            let nulls = if step + 1 == route.len() { self.nulls } else { Nulls::Replace };
            let field = structs::require(value)?.into_values().into_iter().nth(*index);
            value = nulls.read(field.unwrap_or_default(), schema);
        }
        Ok(SchemaAndValue { schema: route.last().map(|(_, schema)| schema.clone()), value })
    }
}

impl ExtractField {
    fn route(&self, mut schema: &Schema) -> Result<Vec<(usize, Schema)>, DataError> {
        let mut route = Vec::new();
        for step in &self.steps {
            let (index, inner) = structs::find(schema, step)?;
            route.push((index, inner.clone()));
            schema = inner;
        }
        Ok(route)
    }
}
