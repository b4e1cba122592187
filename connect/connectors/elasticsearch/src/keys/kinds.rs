//! The kinds of keys.

pub(super) use connect_api::config::keys::{flag, number, optional, text};
use connect_api::config::{ConfigKey, ConfigType, Importance, Validator};

/// Defines an unsupported key. Values that enable it are rejected.
pub(super) fn missing(name: &str, type_: ConfigType, instead: &str) -> ConfigKey {
    let refuse = |text: &str| match text.to_ascii_lowercase().as_str() {
        "" | "none" | "false" => Ok(()),
        _ => Err("This key is not supported; remove it".to_owned()),
    };
    ConfigKey::optional(name, type_)
        .doc(Importance::Low, format!("Missing: {instead}"))
        .check(Validator::Custom(refuse))
}
