//! Config providers, which resolve `${provider:path:key}` references.

use std::sync::Arc;

use super::error::DataError;
use crate::config::{Config, ConfigDef};

/// Resolves externalized configuration values. Methods may block.
pub trait ConfigProvider: Send + Sync + std::fmt::Debug {
    /// Returns the value of `key` at `path`, which may be empty. On `None`, the worker rejects the
    /// configuration.
    ///
    /// # Errors
    /// If the path is unreadable or forbidden. The message must not contain a value.
    fn get(&self, path: &str, key: &str) -> Result<Option<String>, DataError>;
}

/// Configuration keys and factory of a config provider.
pub trait ConfigProviderPlugin: Send + Sync {
    fn config_def(&self) -> ConfigDef;

    /// Creates a provider. `config` has its prefix (`config.providers.file.param.`) stripped.
    ///
    /// # Errors
    /// If the configuration is invalid.
    fn make(&self, config: &Config) -> Result<Arc<dyn ConfigProvider>, DataError>;
}
