//! Removes a connector's secrets from the JVM's responses.

use connect::config::{Config, ConfigDef, secret};
use connect::foreign::Secrets;
use serde_json::{Value, json};

/// A connector's configuration and its secrets.
pub(super) struct Mask {
    pub(super) def: ConfigDef,
    pub(super) config: Config,
    /// The configuration with the values of the built-in config providers.
    pub(super) resolved: Config,
    pub(super) secrets: Secrets,
}

impl Mask {
    /// Returns the configuration as clients see it.
    pub(super) fn visible_config(&self) -> Config {
        secret::redact(Some(&self.def), &self.config)
    }

    /// Redacts a message or a list of messages.
    pub(super) fn text(&self, value: Option<&mut Value>) {
        match value {
            Some(Value::String(text)) => *text = self.secrets.redact(text),
            Some(Value::Array(items)) => items.iter_mut().for_each(|item| self.text(Some(item))),
            _ => {}
        }
    }

    /// Redacts the result of a validation, in which Kafka returns the values of config providers.
    pub(super) fn validation(&self, result: &mut Value) {
        let visible = self.visible_config();
        for key in items(result.get_mut("configs")).filter_map(|key| key.get_mut("value")) {
            self.text(key.get_mut("errors"));
            self.text(key.get_mut("recommended_values"));
            match key["name"].as_str().and_then(|name| visible.get(name)) {
                Some(submitted) => key["value"] = json!(submitted),
                None => self.text(key.get_mut("value")),
            }
        }
    }
}

/// Hides the values that a connector derived for a task. Until the connector has applied an edit,
/// they may contain secrets that its configuration no longer names.
pub(super) fn redact_task(def: &ConfigDef, connector: &Config, mut task: Config) -> Config {
    for (key, text) in &mut task {
        if key != "task.class" && connector.get(key) != Some(text) {
            secret::HIDDEN.clone_into(text);
        }
    }
    secret::redact(Some(def), &task)
}

/// Returns the text entries of a JSON object.
pub(super) fn to_config(value: &Value) -> Config {
    let entries = value.as_object().into_iter().flatten();
    entries.filter_map(|(key, value)| Some((key.clone(), value.as_str()?.to_owned()))).collect()
}

pub(super) fn items(array: Option<&mut Value>) -> impl Iterator<Item = &mut Value> {
    array.and_then(Value::as_array_mut).into_iter().flatten()
}

/// Returns the stack traces in the status of a connector or task.
pub(super) fn traces(status: &mut Value) -> Vec<&mut Value> {
    match status {
        Value::Array(items) => items.iter_mut().flat_map(traces).collect(),
        Value::Object(fields) => fields
            .iter_mut()
            .flat_map(|(key, value)| if key == "trace" { vec![value] } else { traces(value) })
            .collect(),
        _ => Vec::new(),
    }
}
