use std::fmt::Debug;

use protocol::ErrorCode;
use thiserror::Error;

use super::check_topic_name;
use crate::image::ConfigMap;
use crate::record::ConfigResource;

/// Maximum size of a config value in bytes (Kafka's limit).
pub(super) const MAX_CONFIG_VALUE_BYTES: usize = 32_767;

/// Config definitions and validation, provided by the broker.
pub trait ConfigSchema: Send + Sync + Debug {
    /// Checks one key and value.
    ///
    /// # Errors
    /// If the key is unknown or read-only, or the value has the wrong type or is out of range.
    fn check(&self, resource: &ConfigResource, key: &str, value: &str) -> Result<(), ConfigError>;

    /// Checks that a key exists for such a resource and may be changed while running.
    ///
    /// # Errors
    /// If the key is unknown or read-only.
    fn check_key(&self, resource: &ConfigResource, key: &str) -> Result<(), ConfigError>;

    /// Checks values against each other.
    ///
    /// # Errors
    /// If two values conflict.
    fn check_all(&self, resource: &ConfigResource, configs: &ConfigMap) -> Result<(), ConfigError>;

    /// Checks that a resource may go from the configs `old` to `new`.
    ///
    /// # Errors
    /// If the change would lose data without the user's consent.
    fn check_change(
        &self,
        _resource: &ConfigResource,
        _old: &ConfigMap,
        _new: &ConfigMap,
    ) -> Result<(), ConfigError> {
        Ok(())
    }

    /// Returns the default of a LIST config, or `None` for other types.
    fn list_default(&self, resource: &ConfigResource, key: &str) -> Option<String>;
}

/// An invalid config change.
#[derive(Debug, Error, Clone, PartialEq, Eq)]
pub enum ConfigError {
    #[error("Unknown {kind} config name: {key}{}", nearest.map_or_default(|n| format!(" (did you mean {n}?)")))]
    Unknown {
        /// `topic`, `broker`, `group`.
        kind: &'static str,
        key: String,
        /// The most similar known key.
        nearest: Option<&'static str>,
    },
    /// Wrong type or out of range.
    #[error("Invalid value {value} for configuration {key}: {reason}")]
    Invalid {
        key: String,
        /// The value (hidden when the key is sensitive).
        value: String,
        /// The violated constraint.
        reason: String,
    },
    /// The key can be set only in the broker's static configuration.
    #[error("Cannot update these configs dynamically: {0}")]
    ReadOnly(String),
    /// The request contradicts itself.
    #[error("{0}")]
    Request(String),
    #[error("The topic '{0}' does not exist.")]
    UnknownTopic(String),
    #[error("No broker with id {0} found.")]
    UnknownBroker(i32),
}

impl ConfigError {
    /// Returns the Kafka error code.
    pub fn code(&self) -> ErrorCode {
        match self {
            ConfigError::Unknown { .. } | ConfigError::Invalid { .. } => ErrorCode::INVALID_CONFIG,
            ConfigError::ReadOnly(_) | ConfigError::Request(_) => ErrorCode::INVALID_REQUEST,
            ConfigError::UnknownTopic(name) if check_topic_name(name).is_err() => {
                ErrorCode::INVALID_TOPIC_EXCEPTION
            }
            ConfigError::UnknownTopic(_) => ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
            ConfigError::UnknownBroker(_) => ErrorCode::BROKER_ID_NOT_REGISTERED,
        }
    }
}
