//! `TimestampConverter`: converts a point in time between text, a number, and Connect's date, time
//! and timestamp.

mod conversion;

use connect_api::config::{ConfigDef, Parsed};
use connect_api::{DataError, Schema, SchemaAndValue, Struct, Type, Value};

use self::conversion::Conversion;
use crate::cache::Cache;
use crate::keys;
use crate::maps::{Map, schemaless};
use crate::plugin::FromConfig;
use crate::side::{DataTransform, RecordContext};
use crate::structs::{self, Nulls, with_field_context};

const FIELD: &str = "field";

#[derive(Debug)]
pub(crate) struct TimestampConverter {
    /// Empty for the whole key or value.
    field: String,
    conversion: Conversion,
    nulls: Nulls,
    /// The output schema and the field's index, if present.
    plans: Cache<Schema, (Schema, Option<usize>)>,
}

impl FromConfig for TimestampConverter {
    fn def() -> ConfigDef {
        let field =
            keys::text_or(FIELD, "", "The field to convert. Empty: the whole key or value.");
        ConfigDef::new().define(field).extend(Conversion::def()).define(Nulls::key())
    }

    fn new(config: &Parsed) -> Result<TimestampConverter, DataError> {
        Ok(TimestampConverter {
            field: keys::get(config, FIELD).to_owned(),
            conversion: Conversion::new(config)?,
            nulls: Nulls::from_config(config),
            plans: Cache::default(),
        })
    }
}

impl DataTransform for TimestampConverter {
    fn transform(
        &self,
        data: SchemaAndValue,
        _: &mut RecordContext,
    ) -> Result<SchemaAndValue, DataError> {
        let SchemaAndValue { schema, value } = data;
        match schema {
            None if value.is_null() || self.field.is_empty() => {
                self.conversion.convert(None, &value).map(schemaless)
            }
            None => {
                let mut map = Map::require(value)?;
                let value = map.entry(&self.field);
                *value = self
                    .conversion
                    .convert(None, value)
                    .map_err(with_field_context(&self.field))?;
                Ok(map.finish())
            }
            Some(source) if self.field.is_empty() => {
                let value = self.conversion.convert(Some(&source), &value)?;
                Ok(SchemaAndValue::new(self.conversion.schema(&source), value))
            }
            Some(source) => {
                let plan = self.plans.get(&source, || self.plan(&source))?;
                let (schema, index) = &*plan;
                match value {
                    Value::Null => Ok(SchemaAndValue::new(schema.clone(), Value::Null)),
                    value => structs::make(schema, self.values(structs::require(value)?, *index)?),
                }
            }
        }
    }
}

impl TimestampConverter {
    fn plan(&self, source: &Schema) -> Result<(Schema, Option<usize>), DataError> {
        if source.type_() != Type::Struct {
            return Err(DataError::new(format!("a {} has no fields", source.type_())));
        }
        let mut fields = source.fields().to_vec();
        let index = fields.iter().position(|field| field.name == self.field);
        if let Some(index) = index {
            fields[index].schema = self.conversion.schema(&fields[index].schema);
        }
        Ok((structs::retyped(source, fields, |default| self.values(default, index))?, index))
    }

    fn values(&self, input: Struct, index: Option<usize>) -> Result<Vec<Value>, DataError> {
        let schema = input.schema().clone();
        let mut values = self.nulls.values(input);
        let found = index.and_then(|index| values.get_mut(index).zip(schema.fields().get(index)));
        if let Some((value, field)) = found {
            let converted = self.conversion.convert(Some(&field.schema), value);
            *value = converted.map_err(with_field_context(&self.field))?;
        }
        Ok(values)
    }
}
