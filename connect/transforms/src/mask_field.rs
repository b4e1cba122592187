//! `MaskField`: replaces the values of fields by the empty value of their type, or by a given one.

use connect_api::config::{ConfigDef, Parsed, Validator};
use connect_api::logical::{decimal_from_str, decimal_scale};
use connect_api::{DataError, Schema, SchemaAndValue, Value};

use crate::cache::Cache;
use crate::java::number::from_decimal;
use crate::maps::Map;
use crate::plugin::FromConfig;
use crate::side::{DataTransform, RecordContext};
use crate::structs::{self, Nulls, with_field_context};
use crate::{keys, times};

const FIELDS: &str = "fields";
const REPLACEMENT: &str = "replacement";

#[derive(Debug)]
pub(crate) struct MaskField {
    fields: Vec<String>,
    replacement: Option<String>,
    nulls: Nulls,
    /// Whether each field of a struct is masked.
    masks: Cache<Schema, Vec<bool>>,
}

impl FromConfig for MaskField {
    fn def() -> ConfigDef {
        let doc = "The replacement for strings and numbers. By default: 0, false, the empty string, and so on.";
        ConfigDef::new()
            .define(keys::names(FIELDS, "The fields to mask."))
            .define(keys::optional_text(REPLACEMENT, doc).check(Validator::NonEmpty))
            .define(Nulls::key())
    }

    fn new(config: &Parsed) -> Result<MaskField, DataError> {
        Ok(MaskField {
            fields: config.list(FIELDS).to_vec(),
            replacement: config.text(REPLACEMENT).map(str::to_owned),
            nulls: Nulls::from_config(config),
            masks: Cache::default(),
        })
    }
}

impl DataTransform for MaskField {
    fn transform(
        &self,
        data: SchemaAndValue,
        _: &mut RecordContext,
    ) -> Result<SchemaAndValue, DataError> {
        if data.schema.is_none() {
            let mut map = Map::require(data.value)?;
            for name in &self.fields {
                self.mask(None, map.entry(name)).map_err(with_field_context(name))?;
            }
            return Ok(map.finish());
        }
        let value = structs::require(data.value)?;
        let schema = value.schema().clone();
        let masks = self.masks.get(&schema, || {
            Ok(schema.fields().iter().map(|field| self.fields.contains(&field.name)).collect())
        })?;
        let mut values = self.nulls.values(value);
        for ((value, field), is_masked) in values.iter_mut().zip(schema.fields()).zip(&*masks) {
            if *is_masked {
                self.mask(Some(&field.schema), value).map_err(with_field_context(&field.name))?;
            }
        }
        structs::make(&schema, values)
    }
}

impl MaskField {
    fn mask(&self, schema: Option<&Schema>, value: &mut Value) -> Result<(), DataError> {
        let Some(type_) = value.type_() else { return Ok(()) };
        let provided = self.replacement.as_deref();
        let masked = match (&*value, provided) {
            (Value::String(_), _) => Some(Value::string(provided.unwrap_or_default())),
            (Value::Bytes(_), _) => schema
                .and_then(decimal_scale)
                .and_then(|scale| decimal_from_str(provided.unwrap_or("0"), scale))
                .map(|unscaled| Value::Bytes(unscaled.into())),
            (Value::Array(_), None) => Some(Value::Array(Vec::new())),
            (Value::Map(_), None) => Some(Value::Map(Vec::new())),
            (Value::Boolean(_), Some(_)) => None,
            (value, Some(_)) if times::to_ms(schema, value).is_some() => None,
            _ => from_decimal(provided.unwrap_or("0"), type_),
        };
        let suffix = if provided.is_some() { " with this replacement" } else { "" };
        *value =
            masked.ok_or_else(|| DataError::new(format!("cannot mask this {type_}{suffix}")))?;
        Ok(())
    }
}
