//! The `config` map of each resource.
//!
//! Values may be strings, numbers or booleans and are stored as strings, so `retention.ms: 60000`
//! equals `retention.ms: "60000"`. A CRD schema cannot express this union, so the API server
//! accepts any value and other types fail deserialization.

use std::collections::BTreeMap;
use std::fmt;

use serde::Deserializer;
use serde::de::{Deserialize, Error, MapAccess, Visitor};
use serde_json::{Map, Value, json};

/// Maximum number of keys per object.
pub const MAX_KEYS: usize = 256;

/// Deserializes a map of strings, numbers or booleans into strings.
///
/// # Errors
/// If a value has another type, or there are more than [`MAX_KEYS`] keys.
pub fn deserialize<'de, D: Deserializer<'de>>(d: D) -> Result<BTreeMap<String, String>, D::Error> {
    d.deserialize_map(ConfigVisitor)
}

pub(crate) fn schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({
        "type": "object",
        "maxProperties": MAX_KEYS,
        "additionalProperties": {"x-kubernetes-preserve-unknown-fields": true},
    })
}

/// Returns a map schema that rejects `keys` with `message`. CEL cannot inspect untyped maps, so
/// each key is declared as a field whose rule always fails.
pub(crate) fn schema_without(keys: &[&str], message: &str) -> schemars::Schema {
    let rejected = json!({
        "description": "Not allowed here.",
        "x-kubernetes-int-or-string": true,
        "x-kubernetes-validations": [{"rule": "false", "message": message}],
    });
    let rejected: Map<String, Value> =
        keys.iter().map(|key| ((*key).to_owned(), rejected.clone())).collect();
    schemars::json_schema!({
        "type": "object",
        "maxProperties": MAX_KEYS,
        "properties": rejected,
        "x-kubernetes-preserve-unknown-fields": true,
    })
}

struct ConfigVisitor;

impl<'de> Visitor<'de> for ConfigVisitor {
    type Value = BTreeMap<String, String>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a map of configuration keys to texts, numbers or booleans")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let mut entries = BTreeMap::new();
        while let Some((key, value)) = map.next_entry::<String, Option<ConfigValue>>()? {
            // Treat null as unset.
            let Some(value) = value else { continue };
            if entries.len() == MAX_KEYS {
                return Err(A::Error::custom(format!("more than {MAX_KEYS} configuration keys")));
            }
            entries.insert(key, value.0);
        }
        Ok(entries)
    }
}

struct ConfigValue(String);

impl<'de> Deserialize<'de> for ConfigValue {
    fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Self, D::Error> {
        d.deserialize_any(ValueVisitor).map(ConfigValue)
    }
}

struct ValueVisitor;

impl Visitor<'_> for ValueVisitor {
    type Value = String;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a text, a number or a boolean")
    }

    fn visit_str<E: Error>(self, v: &str) -> Result<String, E> {
        Ok(v.to_owned())
    }

    fn visit_i64<E: Error>(self, v: i64) -> Result<String, E> {
        Ok(v.to_string())
    }

    fn visit_u64<E: Error>(self, v: u64) -> Result<String, E> {
        Ok(v.to_string())
    }

    fn visit_f64<E: Error>(self, v: f64) -> Result<String, E> {
        Ok(v.to_string())
    }

    fn visit_bool<E: Error>(self, v: bool) -> Result<String, E> {
        Ok(v.to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(json: Value) -> Result<BTreeMap<String, String>, serde_json::Error> {
        deserialize(json)
    }

    #[test]
    fn converts_numbers_and_booleans_to_strings() {
        let read =
            read(json!({"a": 5, "b": "5", "c": -1, "d": 0.5, "e": 1e3, "f": false})).unwrap();
        let texts: Vec<_> = read.values().map(String::as_str).collect();
        assert_eq!(texts, ["5", "5", "-1", "0.5", "1000", "false"]);
    }

    #[test]
    fn rejects_non_scalar_values() {
        assert!(read(json!({"a": null})).unwrap().is_empty(), "it is not set");
        for value in [json!([1]), json!({"b": 1})] {
            let error = read(json!({"a": value})).unwrap_err().to_string();
            assert!(error.contains("a text, a number or a boolean"), "{error}");
        }
    }
}
