//! Debezium's `BinaryDataConverter`: writes bytes unchanged, such as outbox payloads, and passes
//! other values, such as heartbeats, to a delegate.

use std::sync::Arc;

use bytes::Bytes;

use super::Plugins;
use crate::api::config::{Config, ConfigDef, ConfigKey, ConfigType, Importance, with_prefix};
use crate::api::{Converter, ConverterPlugin, DataError, Role, SchemaAndValue, Value};
use crate::converters::bytes::ByteArrayConverter;

const DELEGATE: &str = "delegate.converter.type";

pub(super) struct BinaryDataPlugin;

impl ConverterPlugin for BinaryDataPlugin {
    fn config_def(&self) -> ConfigDef {
        ConfigDef::new().define(ConfigKey::optional(DELEGATE, ConfigType::String).doc(
            Importance::Medium,
            "The converter for values other than bytes, configured by `<this key>.*`. Differs: it \
             must be one of Kafka's own.",
        ))
    }

    fn make(&self, role: Role, config: &Config) -> Result<Box<dyn Converter>, DataError> {
        let delegate = config.get(DELEGATE).map(|class| {
            if !class.trim().starts_with("org.apache.kafka.") {
                return Err(DataError::new(format!(
                    "{DELEGATE} must be one of Kafka's converters, such as \
                     org.apache.kafka.connect.json.JsonConverter"
                )));
            }
            Plugins::builtin().converter(
                class.trim(),
                role,
                &with_prefix(config, &format!("{DELEGATE}.")),
            )
        });
        Ok(Box::new(BinaryDataConverter { delegate: delegate.transpose()? }))
    }
}

#[derive(Debug)]
struct BinaryDataConverter {
    delegate: Option<Arc<dyn Converter>>,
}

impl Converter for BinaryDataConverter {
    fn from_connect(
        &self,
        topic: &str,
        value: &SchemaAndValue,
    ) -> Result<Option<Bytes>, DataError> {
        match (&value.value, &self.delegate) {
            (Value::Null | Value::Bytes(_), _) => ByteArrayConverter.from_connect(topic, value),
            (_, Some(delegate)) => delegate.from_connect(topic, value),
            (_, None) => Err(DataError::new(format!("the value is not bytes; set {DELEGATE}"))),
        }
    }

    fn to_connect(&self, topic: &str, bytes: Option<&Bytes>) -> Result<SchemaAndValue, DataError> {
        ByteArrayConverter.to_connect(topic, bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::api::Schema;

    #[test]
    fn delegates_values_other_than_bytes() {
        let config = Config::from([
            (DELEGATE.to_owned(), "org.apache.kafka.connect.json.JsonConverter".to_owned()),
            (format!("{DELEGATE}.schemas.enable"), "false".to_owned()),
        ]);
        let write = |config, schema, value| {
            let converter =
                Plugins::builtin().converter("BinaryDataConverter", Role::Value, config)?;
            converter.from_connect("t", &SchemaAndValue::new(schema, value))
        };
        assert_eq!(write(&config, Schema::bytes(), Value::Bytes("a".into())), Ok(Some("a".into())));
        assert_eq!(write(&config, Schema::int32(), Value::Int32(7)), Ok(Some("7".into())));
        assert!(write(&Config::new(), Schema::int32(), Value::Int32(7)).is_err());
    }
}
