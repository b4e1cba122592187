//! Configuration key helpers shared by transformations.

use connect_api::DataError;
use connect_api::config::{ConfigKey, ConfigType, Importance, Parsed, Validator};

use crate::java::{DateFormat, Regex};

/// Defines a required string.
pub(crate) fn text(name: &str, doc: &str) -> ConfigKey {
    ConfigKey::required(name, ConfigType::String).doc(Importance::High, doc)
}

pub(crate) fn optional_text(name: &str, doc: &str) -> ConfigKey {
    ConfigKey::optional(name, ConfigType::String).doc(Importance::Medium, doc)
}

pub(crate) fn text_or(name: &str, default: &str, doc: &str) -> ConfigKey {
    ConfigKey::with_default(name, ConfigType::String, default).doc(Importance::Medium, doc)
}

/// Defines a non-empty list of names.
pub(crate) fn names(name: &str, doc: &str) -> ConfigKey {
    let check = |text: &str| match text.split(',').any(|name| name.trim().is_empty()) {
        true => Err("expected names that are separated by commas, and none that is empty".into()),
        false => Ok(()),
    };
    let key = ConfigKey::required(name, ConfigType::List).doc(Importance::High, doc);
    key.check(Validator::Custom(check))
}

pub(crate) const REGEX: Validator =
    Validator::Custom(|text| Regex::new(text).map(drop).map_err(|e| e.to_string()));

pub(crate) const DATE_FORMAT: Validator =
    Validator::Custom(|text| DateFormat::new(text).map(drop).map_err(|e| e.to_string()));

/// The value of a key that is required or has a default.
pub(crate) fn get<'a>(config: &'a Parsed, key: &str) -> &'a str {
    config.text(key).unwrap_or_default()
}

pub(crate) fn invalid(key: &str, reason: impl std::fmt::Display) -> DataError {
    DataError::new(format!("Invalid value for configuration {key}: {reason}"))
}

/// Looks up the value of `key` in `words`, ignoring case.
pub(crate) fn choose<T: Copy>(
    config: &Parsed,
    key: &str,
    words: &[(&str, T)],
) -> Result<T, DataError> {
    connect_api::config::choose(key, get(config, key), words)
        .map_err(|problem| DataError::new(problem.message))
}
