//! Validation of the broker's properties file.

use std::collections::BTreeMap;

use protocol::suggest::nearest_key;
use thiserror::Error;

use super::accepted::{Property, listener_config};
use super::ignored;
use super::keys::{broker_config, broker_configs};
use super::schema::check_supported;

/// All errors found in a broker's properties.
#[derive(Debug, Error, Clone, PartialEq, Eq)]
#[error("{}", .0.join("; "))]
pub struct PropertiesError(pub Vec<String>);

/// Checks a broker's properties.
///
/// # Errors
/// If a value is invalid or a key is unknown. The error suggests the closest key.
pub fn check(properties: &BTreeMap<String, String>) -> Result<(), PropertiesError> {
    let errors: Vec<String> = properties
        .iter()
        .filter_map(|(key, value)| validation_error(key, value, properties))
        .collect();
    if errors.is_empty() { Ok(()) } else { Err(PropertiesError(errors)) }
}

/// Returns whether [`check`] accepts `key`, given the other `properties`.
pub fn is_known(key: &str, properties: &BTreeMap<String, String>) -> bool {
    match Property::classify(key, properties) {
        Property::Ignored(_) => true,
        Property::Config(name) | Property::ListenerOverride(name) => broker_config(name).is_some(),
    }
}

/// Warns about ignored properties, so that a security setting never silently has no effect.
pub(super) fn warn_about_ignored(properties: &BTreeMap<String, String>) {
    for (key, value) in properties {
        if let Some(reason) = why_ignored(key, value, properties) {
            tracing::warn!(key, reason, "this property is accepted but has no effect");
        }
    }
}

/// Returns the reason that one of a broker's `properties` has no effect, unless it has its default
/// value.
pub fn why_ignored(
    key: &str,
    value: &str,
    properties: &BTreeMap<String, String>,
) -> Option<&'static str> {
    let (config, is_listener_override) = match Property::classify(key, properties) {
        Property::Ignored(reason) => return Some(reason),
        Property::Config(config) => (config, false),
        Property::ListenerOverride(config) => (config, true),
    };
    let default = broker_config(config).and_then(|def| def.default).unwrap_or_default();
    if value.trim() == default {
        return None;
    }
    let reason = ignored::for_broker(config);
    let is_general = is_listener_override && listener_config(key).is_none();
    reason
        .or(is_general.then_some("It applies to all listeners: set it without a listener prefix."))
}

fn validation_error(
    key: &str,
    value: &str,
    properties: &BTreeMap<String, String>,
) -> Option<String> {
    let name = match Property::classify(key, properties) {
        Property::Ignored(_) => return None,
        Property::Config(name) | Property::ListenerOverride(name) => name,
    };
    let Some(def) = broker_config(name) else {
        let names = broker_configs().map(|def| def.name);
        let hint = nearest_key(name, names).map_or_else(
            || "the configs of a broker are listed in docs/reference/config.md".to_owned(),
            |suggestion| format!("did you mean `{suggestion}`?"),
        );
        return Some(format!("unknown broker property `{key}`: {hint}"));
    };
    let displayed = if def.is_sensitive() { "[hidden]" } else { value };
    let checked = def.check(value).and_then(|()| check_supported(def, value));
    checked.err().map(|reason| format!("broker property `{key}={displayed}`: {reason}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Kafka's `server.properties` sets many configs to their defaults.
    #[test]
    fn warns_only_about_non_default_values() {
        let properties = BTreeMap::new();
        let ignored = |key, value| why_ignored(key, value, &properties).is_some();
        assert!(!ignored("num.network.threads", "3"));
        assert!(ignored("num.network.threads", "4"));
        assert!(!ignored("ssl.client.auth", "none"));
        assert!(!ignored("listener.name.a.ssl.client.auth", "required"));
        assert!(!ignored("max.connections", "10"));
        assert!(ignored("listener.name.a.max.connections.per.ip", "10"), "it would not hold");
        assert!(ignored("rsm.config.bucket", "b"));
    }
}
