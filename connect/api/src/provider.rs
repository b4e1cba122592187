//! The interface of config providers: a configuration names a value as `${provider:path:key}` and does not hold it.

use std::sync::Arc;

use super::error::DataError;
use crate::config::{Config, ConfigDef};

/// Gives values from outside a configuration. Its methods may block.
pub trait ConfigProvider: Send + Sync + std::fmt::Debug {
    /// The value of `key` at `path`; the path is empty where a provider has none. `None` when there is no such value: the worker then
    /// refuses the configuration.
    ///
    /// # Errors
    /// When the path cannot be read, or may not be. The message must not show a value.
    fn get(&self, path: &str, key: &str) -> Result<Option<String>, DataError>;
}

/// A config provider as a plugin: its configuration keys and how to make one.
pub trait ConfigProviderPlugin: Send + Sync {
    fn config_def(&self) -> ConfigDef;

    /// `config` has the prefix (`config.providers.file.param.`) taken off.
    ///
    /// # Errors
    /// When a value of the configuration does not work.
    fn make(&self, config: &Config) -> Result<Arc<dyn ConfigProvider>, DataError>;
}
