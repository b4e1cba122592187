//! `SetSchemaMetadata`: sets the name or the version of a schema.

use connect_api::config::{ConfigDef, ConfigKey, ConfigType, Importance, Parsed};
use connect_api::{DataError, Schema, SchemaAndValue, Value};

use crate::cache::Cache;
use crate::keys;
use crate::plugin::FromConfig;
use crate::side::{DataTransform, RecordContext};
use crate::structs::{self, Nulls};

const NAME: &str = "schema.name";
const VERSION: &str = "schema.version";

#[derive(Debug)]
pub(crate) struct SetSchemaMetadata {
    name: Option<String>,
    version: Option<i32>,
    nulls: Nulls,
    schemas: Cache<Schema, Schema>,
}

impl FromConfig for SetSchemaMetadata {
    fn def() -> ConfigDef {
        let version = ConfigKey::optional(VERSION, ConfigType::Int);
        ConfigDef::new()
            .define(keys::optional_text(NAME, "The name of the schema."))
            .define(version.doc(Importance::Medium, "The version of the schema."))
            .define(Nulls::key())
    }

    fn new(config: &Parsed) -> Result<SetSchemaMetadata, DataError> {
        let name = config.text(NAME).map(str::to_owned);
        let version = config.int(VERSION).and_then(|version| i32::try_from(version).ok());
        if name.is_none() && version.is_none() {
            return Err(DataError::new(format!(
                "there is nothing to set; give {NAME} or {VERSION}"
            )));
        }
        Ok(SetSchemaMetadata {
            name,
            version,
            nulls: Nulls::from_config(config),
            schemas: Cache::default(),
        })
    }
}

impl DataTransform for SetSchemaMetadata {
    fn transform(
        &self,
        data: SchemaAndValue,
        _: &mut RecordContext,
    ) -> Result<SchemaAndValue, DataError> {
        let schema = match &data.schema {
            Some(source) => self.schemas.get(source, || Ok(self.schema(source)))?,
            None if data.value.is_null() => return Ok(data),
            None => return Err(DataError::new("there is no schema; use a converter that has one")),
        };
        match data.value {
            Value::Struct(value) => structs::make(&schema, self.nulls.values(value)),
            value => Ok(SchemaAndValue::new(Schema::clone(&schema), value)),
        }
    }
}

impl SetSchemaMetadata {
    fn schema(&self, source: &Schema) -> Schema {
        let mut builder = structs::copy(source);
        if let Some(name) = &self.name {
            builder = builder.name(name);
        }
        if let Some(version) = self.version {
            builder = builder.version(version);
        }
        let default = source.default_value().cloned().unwrap_or_default();
        structs::finish(builder, source.is_optional(), default)
    }
}
