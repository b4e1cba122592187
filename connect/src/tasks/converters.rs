//! Selects a task's converters from the connector or worker configuration.

use std::sync::Arc;

use crate::api::config::{Config, ConfigDef, ConfigProblem, with_prefix};
use crate::api::{Converter, DataError, HeaderConverter, Role};
use crate::definitions::connector::{HEADER_CONVERTER, KEY_CONVERTER, VALUE_CONVERTER};
use crate::plugins::Plugins;
use crate::settings::WorkerSettings;

/// The converters of one task.
#[derive(Clone, Debug)]
pub struct Converters {
    pub key: Arc<dyn Converter>,
    pub value: Arc<dyn Converter>,
    pub header: Arc<dyn HeaderConverter>,
}

/// The class and the configuration behind a key such as `value.converter`.
fn class_and_config(settings: &WorkerSettings, connector: &Config, key: &str) -> (String, Config) {
    let prefix = format!("{key}.");
    match connector.get(key) {
        Some(class) => (class.trim().to_owned(), with_prefix(connector, &prefix)),
        None => {
            let class = settings.converter_class(key).to_owned();
            (class, with_prefix(&settings.properties, &prefix))
        }
    }
}

/// A connector that defines a converter's key with a default gets that converter, and not the
/// worker's.
pub(super) fn add_defaults(def: &ConfigDef, connector: &mut Config) {
    for key in [KEY_CONVERTER, VALUE_CONVERTER, HEADER_CONVERTER] {
        if let Some(class) = def.key(key).and_then(|key| key.default.clone().flatten()) {
            connector.entry(key.to_owned()).or_insert(class);
        }
    }
}

impl Converters {
    /// # Errors
    /// Returns a problem for each unknown or misconfigured converter.
    pub fn make(
        plugins: &Plugins,
        settings: &WorkerSettings,
        connector: &Config,
    ) -> Result<Converters, Vec<ConfigProblem>> {
        let mut problems = Vec::new();
        let mut report = |key: &str, error: DataError| {
            problems.push(ConfigProblem { key: key.to_owned(), message: error.to_string() });
        };
        let mut converter = |key: &str, role| {
            let (class, config) = class_and_config(settings, connector, key);
            plugins.converter(&class, role, &config).map_err(|e| report(key, e)).ok()
        };
        let key = converter(KEY_CONVERTER, Role::Key);
        let value = converter(VALUE_CONVERTER, Role::Value);
        let (class, config) = class_and_config(settings, connector, HEADER_CONVERTER);
        let header =
            plugins.header_converter(&class, &config).map_err(|e| report(HEADER_CONVERTER, e)).ok();
        match (key, value, header) {
            (Some(key), Some(value), Some(header)) => Ok(Converters { key, value, header }),
            _ => Err(problems),
        }
    }

    /// Returns whether keys, values and headers that are bytes are all written unchanged.
    pub(super) fn preserve_bytes(&self) -> bool {
        self.key.preserves_bytes() && self.value.preserves_bytes() && self.header.preserves_bytes()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::api::{Schema, SchemaAndValue, Value};

    fn config(pairs: &[(&str, &str)]) -> Config {
        pairs.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect()
    }

    #[test]
    fn connector_converter_overrides_worker_converter() {
        let plugins = Plugins::builtin();
        let worker = config(&[
            ("value.converter", "org.apache.kafka.connect.json.JsonConverter"),
            ("value.converter.schemas.enable", "false"),
        ]);
        let settings = WorkerSettings::new(worker).unwrap();
        let text = SchemaAndValue::new(Schema::string(), Value::string("a"));
        let write = |connector: &Config| {
            let converters = Converters::make(&plugins, &settings, connector).unwrap();
            converters.value.from_connect("t", &text).unwrap().unwrap()
        };
        assert_eq!(write(&Config::new()), "\"a\"");
        assert_eq!(write(&config(&[("value.converter", "String")])), "a");
        // The worker's configuration belongs to the worker's converter alone.
        let own = write(&config(&[("value.converter", "JsonConverter")]));
        assert!(own.starts_with(b"{\"schema\""));
    }

    #[test]
    fn bytes_are_preserved_only_if_every_converter_preserves_them() {
        let settings = WorkerSettings::new(Config::new()).unwrap();
        let keys = [KEY_CONVERTER, VALUE_CONVERTER, HEADER_CONVERTER];
        for other in keys.map(Some).into_iter().chain([None]) {
            let pairs =
                keys.map(|key| (key, if Some(key) == other { "String" } else { "ByteArray" }));
            let converters = Converters::make(&Plugins::builtin(), &settings, &config(&pairs));
            assert_eq!(converters.unwrap().preserve_bytes(), other.is_none(), "{other:?}");
        }
    }

    #[test]
    fn reports_every_invalid_converter() {
        let settings = WorkerSettings::new(Config::new()).unwrap();
        let connector = config(&[
            ("key.converter", "Avro"),
            ("value.converter", "Json"),
            ("value.converter.decimal.format", "ROMAN"),
        ]);
        let problems = Converters::make(&Plugins::builtin(), &settings, &connector).unwrap_err();
        let keys: Vec<&str> = problems.iter().map(|problem| problem.key.as_str()).collect();
        assert_eq!(keys, ["key.converter", "value.converter"]);
    }
}
