//! `EnvVarConfigProvider`: `${env:NAME}` is a variable of the worker's environment.

use std::sync::Arc;

use connect_transforms::java::Regex;

use crate::api::config::{Config, ConfigDef, ConfigKey, ConfigType, Importance};
use crate::api::{ConfigProvider, ConfigProviderPlugin, DataError};

const ALLOWLIST: &str = "allowlist.pattern";
const ALL: &str = ".*";

pub(super) struct EnvPlugin;

impl ConfigProviderPlugin for EnvPlugin {
    fn config_def(&self) -> ConfigDef {
        ConfigDef::new().define(ConfigKey::with_default(ALLOWLIST, ConfigType::String, ALL).doc(
            Importance::High,
            "A regular expression that the whole name of a variable must match to be read.",
        ))
    }

    fn make(&self, config: &Config) -> Result<Arc<dyn ConfigProvider>, DataError> {
        let allowed = Regex::new(config.get(ALLOWLIST).map_or(ALL, |pattern| pattern.trim()));
        Ok(Arc::new(Env(allowed.map_err(|e| DataError::new(format!("{ALLOWLIST}: {e}")))?)))
    }
}

#[derive(Debug)]
struct Env(Regex);

impl ConfigProvider for Env {
    fn get(&self, path: &str, name: &str) -> Result<Option<String>, DataError> {
        if !path.is_empty() {
            return Err(DataError::new("the environment has no paths; give the name alone"));
        }
        if !self.0.matches(name)? {
            return Err(DataError::new(format!(
                "the name does not match the worker's {ALLOWLIST}"
            )));
        }
        let text = std::env::var_os(name).map(std::ffi::OsString::into_string).transpose();
        text.map_err(|_| DataError::new("the variable is not UTF-8 text"))
    }
}
