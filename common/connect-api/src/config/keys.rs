//! Helpers that define common kinds of keys.

use super::{ConfigKey, ConfigType, Importance, Validator};

/// Defines an optional key without a default.
pub fn optional(name: &str, type_: ConfigType, doc: &str) -> ConfigKey {
    ConfigKey::optional(name, type_).doc(Importance::Medium, doc)
}

pub fn text(name: &str, default: &str, doc: &str) -> ConfigKey {
    ConfigKey::with_default(name, ConfigType::String, default).doc(Importance::Medium, doc)
}

pub fn flag(name: &str, default: bool, doc: &str) -> ConfigKey {
    ConfigKey::with_default(name, ConfigType::Boolean, default.to_string())
        .doc(Importance::Medium, doc)
}

/// Defines an integer key in the range `min..=max`.
pub fn number(name: &str, default: i64, (min, max): (i64, i64), doc: &str) -> ConfigKey {
    ConfigKey::with_default(name, ConfigType::Long, default.to_string())
        .doc(Importance::Low, doc)
        .check(Validator::Range { min: Some(min), max: Some(max) })
}
