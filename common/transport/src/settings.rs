//! [`Properties`]: Kafka's configuration keys and their errors.

use std::collections::BTreeMap;
use std::fmt::Display;

/// Kafka's keys, without any prefix, and their values.
pub type Properties = BTreeMap<String, String>;

/// Error for an invalid setting. It never includes a secret value.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{key}: {reason}")]
pub struct SettingsError {
    key: String,
    reason: String,
}

impl SettingsError {
    /// Creates an error for `key`.
    pub fn new(key: &str, reason: impl Display) -> Self {
        Self { key: key.to_owned(), reason: reason.to_string() }
    }

    /// Returns the key, without any prefix.
    pub fn key(&self) -> &str {
        &self.key
    }

    /// Returns why the value is invalid.
    pub fn reason(&self) -> &str {
        &self.reason
    }
}

/// Returns the trimmed value of `key`, unless it is empty.
pub(crate) fn value<'a>(properties: &'a Properties, key: &str) -> Option<&'a str> {
    properties.get(key).map(|value| value.trim()).filter(|value| !value.is_empty())
}

/// Splits a comma-separated value.
pub(crate) fn list<'a>(properties: &'a Properties, key: &str) -> Vec<&'a str> {
    let parts = value(properties, key).unwrap_or_default().split(',');
    parts.map(str::trim).filter(|part| !part.is_empty()).collect()
}

/// Parses a boolean that defaults to `false`.
pub(crate) fn flag(properties: &Properties, key: &str) -> Result<bool, SettingsError> {
    let text = value(properties, key).unwrap_or("false").to_ascii_lowercase();
    text.parse().map_err(|_| SettingsError::new(key, format!("{text:?} is not true or false")))
}
