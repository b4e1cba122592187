//! `org.apache.kafka.connect.storage.StringConverter`: UTF-8 text.

use bytes::Bytes;
use protocol::Str;

use super::logical_text::Dates;
use super::text;
use crate::api::config::{Config, ConfigDef, ConfigKey, ConfigType, Importance, Validator};
use crate::api::{
    Converter, ConverterPlugin, DataError, HeaderConverter, Role, Schema, SchemaAndValue, Value,
};

/// Writes any value as text. Reads bytes as UTF-8, replacing invalid sequences with U+FFFD as Kafka
/// does.
#[derive(Clone, Copy, Debug, Default)]
pub struct StringConverter;

impl Converter for StringConverter {
    fn from_connect(
        &self,
        _topic: &str,
        value: &SchemaAndValue,
    ) -> Result<Option<Bytes>, DataError> {
        Ok(to_bytes(value))
    }

    fn to_connect(&self, _topic: &str, bytes: Option<&Bytes>) -> Result<SchemaAndValue, DataError> {
        Ok(from_bytes(bytes))
    }
}

impl HeaderConverter for StringConverter {
    fn from_connect(&self, value: &SchemaAndValue) -> Result<Option<Bytes>, DataError> {
        Ok(to_bytes(value))
    }

    fn to_connect(&self, bytes: Option<&Bytes>) -> Result<SchemaAndValue, DataError> {
        Ok(from_bytes(bytes))
    }
}

fn to_bytes(value: &SchemaAndValue) -> Option<Bytes> {
    match &value.value {
        Value::Null => None,
        Value::String(text) => Some(text.clone().into_bytes()),
        _ => {
            let mut text = Vec::new();
            text::append_with_schema(&mut text, value, Dates::Java);
            Some(Bytes::from(text))
        }
    }
}

fn from_bytes(bytes: Option<&Bytes>) -> SchemaAndValue {
    let value = match bytes {
        None => Value::Null,
        Some(bytes) => Value::String(match Str::from_utf8(bytes.clone()) {
            Ok(text) => text,
            Err(_) => Str::from(String::from_utf8_lossy(bytes).into_owned()),
        }),
    };
    SchemaAndValue::new(Schema::optional_string(), value)
}

/// `StringConverter` as a plugin.
#[derive(Clone, Copy, Debug)]
pub struct StringPlugin;

impl ConverterPlugin for StringPlugin {
    fn config_def(&self) -> ConfigDef {
        ConfigDef::new().define(
            ConfigKey::with_default("converter.encoding", ConfigType::String, "UTF-8")
                .doc(Importance::High, "The character set of the text; only UTF-8 is supported.")
                .check(Validator::Custom(|name| {
                    if name.eq_ignore_ascii_case("UTF-8") || name.eq_ignore_ascii_case("UTF8") {
                        Ok(())
                    } else {
                        Err("only UTF-8 is supported".to_owned())
                    }
                })),
        )
    }

    fn make(&self, _role: Role, _config: &Config) -> Result<Box<dyn Converter>, DataError> {
        Ok(Box::new(StringConverter))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn round_trips_text_and_stringifies_other_values() {
        let text = SchemaAndValue::new(Schema::string(), Value::string("čau"));
        let bytes = Converter::from_connect(&StringConverter, "t", &text).unwrap();
        let back = Converter::to_connect(&StringConverter, "t", bytes.as_ref()).unwrap();
        assert_eq!(back, SchemaAndValue::new(Schema::optional_string(), Value::string("čau")));

        let number = SchemaAndValue { schema: None, value: Value::Int64(7) };
        let bytes = Converter::from_connect(&StringConverter, "t", &number).unwrap();
        assert_eq!(bytes, Some(Bytes::from_static(b"7")));
        let nothing = Converter::from_connect(&StringConverter, "t", &SchemaAndValue::NULL);
        assert_eq!(nothing, Ok(None));
    }

    #[test]
    fn replaces_invalid_utf8_like_java() {
        let bad = Bytes::from_static(b"a\xffb");
        let value = Converter::to_connect(&StringConverter, "t", Some(&bad)).unwrap().value;
        assert_eq!(value, Value::string("a\u{fffd}b"));
    }
}
