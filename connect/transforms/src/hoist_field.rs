//! `HoistField`: wraps the key or value in a single-field struct or map.

use connect_api::config::{ConfigDef, Parsed};
use connect_api::{DataError, Schema, SchemaAndValue, SchemaBuilder, Value};

use crate::cache::Cache;
use crate::maps::Map;
use crate::plugin::FromConfig;
use crate::side::{DataTransform, RecordContext};
use crate::{keys, structs};

const FIELD: &str = "field";

#[derive(Debug)]
pub(crate) struct HoistField {
    field: String,
    schemas: Cache<Schema, Schema>,
}

impl FromConfig for HoistField {
    fn def() -> ConfigDef {
        ConfigDef::new().define(keys::text(FIELD, "The name of the field."))
    }

    fn new(config: &Parsed) -> Result<HoistField, DataError> {
        Ok(HoistField { field: keys::get(config, FIELD).to_owned(), schemas: Cache::default() })
    }
}

impl DataTransform for HoistField {
    fn transform(
        &self,
        data: SchemaAndValue,
        _: &mut RecordContext,
    ) -> Result<SchemaAndValue, DataError> {
        let Some(inner) = data.schema else {
            return Ok(Map(vec![(Value::string(&self.field), data.value)]).finish());
        };
        let outer = || Ok(SchemaBuilder::structure().field(&self.field, inner.clone()).build());
        structs::make(&*self.schemas.get(&inner, outer)?, vec![data.value])
    }
}
