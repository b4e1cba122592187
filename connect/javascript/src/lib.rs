//! `JavaScript$Key` and `JavaScript$Value`: transformations that compute a key or value with a
//! function. The worker runs them only if its owner sets `javascript.allowed`.
//!
//! * `arguments`: Connect's values as arguments.
//! * `results`: a result as a Connect value, and the schema of a declared type.
#![doc(hidden)]

mod arguments;
mod results;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use connect_api::config::{Config, ConfigDef, ConfigKey, ConfigType, Importance};
use connect_api::{
    ConnectRecord, DataError, Plugin, Schema, SchemaAndValue, Transformation, TransformationPlugin,
};
use function_api::{CallError, Engine, Function, Signature, Type, Value};
use javascript::JavaScript;

const BODY: &str = "body";
const RETURNS: &str = "returns";
const PARAMS: [&str; 4] = ["key", "value", "topic", "timestamp"];
const NANOS_PER_MILLI: i128 = 1_000_000;
const NANOS_PER_DAY: i128 = 86_400_000 * NANOS_PER_MILLI;

/// Returns both transformations.
pub fn plugins() -> Vec<Plugin> {
    vec![
        Plugin::Transformation("dev.vltava.connect.transforms.JavaScript$Key", Arc::new(Side::Key)),
        Plugin::Transformation(
            "dev.vltava.connect.transforms.JavaScript$Value",
            Arc::new(Side::Value),
        ),
    ]
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Side {
    Key,
    Value,
}

impl TransformationPlugin for Side {
    fn config_def(&self) -> ConfigDef {
        ConfigDef::new()
            .define(ConfigKey::required(BODY, ConfigType::String).doc(
                Importance::High,
                "JavaScript statements that return the result. They can read key, value, topic and timestamp.",
            ))
            .define(ConfigKey::optional(RETURNS, ConfigType::String).doc(
                Importance::Medium,
                "The type of the result, which determines its schema; dyn has none. By default, the schema is unchanged.",
            ))
    }

    fn make(&self, config: &Config) -> Result<Box<dyn Transformation>, DataError> {
        let body = config.get(BODY).ok_or_else(|| invalid(BODY, "the key is required"))?;
        let returns = config.get(RETURNS).map(|text| text.parse::<Type>());
        let returns = returns.transpose().map_err(|error| invalid(RETURNS, error))?;
        let schema = match &returns {
            None => ResultSchema::Unchanged,
            Some(Type::Dyn) => ResultSchema::None,
            Some(ty) => ResultSchema::Declared(
                results::schema(ty).map_err(|error| invalid(RETURNS, error))?,
            ),
        };
        let params = PARAMS.map(|name| (name.to_owned(), Type::Dyn)).into();
        let signature = Signature { params, returns: returns.unwrap_or(Type::Dyn) };
        let function =
            JavaScript.compile(&signature, body).map_err(|error| invalid(BODY, error))?;
        let is_used = |name: &&str| body.contains(name) || body.contains("arguments");
        let used_params = PARAMS.into_iter().filter(is_used).collect();
        Ok(Box::new(Script { side: *self, function, schema, used_params }))
    }
}

fn invalid(key: &str, reason: impl std::fmt::Display) -> DataError {
    DataError::new(format!("{key}: {reason}"))
}

#[derive(Debug)]
enum ResultSchema {
    Unchanged,
    None,
    Declared(Schema),
}

#[derive(Debug)]
struct Script {
    side: Side,
    function: Box<dyn Function>,
    schema: ResultSchema,
    /// The parameters that the body mentions. The others are not converted.
    used_params: Vec<&'static str>,
}

impl Script {
    fn argument<'a>(&self, name: &str, data: &'a SchemaAndValue) -> Result<Value<'a>, CallError> {
        if !self.used_params.contains(&name) {
            return Ok(Value::Null);
        }
        arguments::convert(&data.value, data.schema.as_ref())
            .map_err(|error| error.within(name).into())
    }

    fn transform(&self, record: &mut ConnectRecord) -> Result<(), CallError> {
        let result = self.function.call(vec![
            self.argument("key", &record.key)?,
            self.argument("value", &record.value)?,
            Value::String(record.topic.as_str().into()),
            record.timestamp_ms.map_or(Value::Null, Value::Int),
        ])?;
        let target = match self.side {
            Side::Key => &mut record.key,
            Side::Value => &mut record.value,
        };
        let schema = match &self.schema {
            // With a schema, a converter could write an envelope or a default instead of null.
            _ if result == Value::Null => None,
            ResultSchema::None => None,
            ResultSchema::Unchanged => target.schema.clone(),
            ResultSchema::Declared(schema) => Some(schema.clone()),
        };
        let value =
            results::convert(result, schema.as_ref()).map_err(|error| error.within("result"))?;
        *target = SchemaAndValue { schema, value };
        Ok(())
    }
}

impl Transformation for Script {
    fn apply(
        &self,
        mut record: ConnectRecord,
        _offset: Option<i64>,
    ) -> Result<Option<ConnectRecord>, DataError> {
        // A tombstone must stay a deletion.
        if self.side == Side::Value && record.value.value.is_null() {
            return Ok(Some(record));
        }
        let Err(failure) = self.transform(&mut record) else { return Ok(Some(record)) };
        let error = DataError::new(format!("JavaScript: {failure}"));
        Err(match failure.detail() {
            Some(detail) => error.with_detail(detail),
            None => error,
        })
    }
}
