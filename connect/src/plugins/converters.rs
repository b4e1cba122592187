//! Creates converters and header converters by name.

use std::sync::Arc;

use super::lookup::answers_to;
use super::{PluginKind, Plugins};
use crate::api::{Converter, ConverterPlugin, DataError, HeaderConverter, Role};
use crate::config::Config;
use crate::converters::bytes::ByteArrayConverter;
use crate::converters::string::StringConverter;
use crate::converters::{JsonPlugin, SimpleHeaderConverter};

/// The only converter that is limited to headers.
pub(super) const SIMPLE_HEADER_CONVERTER: &str =
    "org.apache.kafka.connect.storage.SimpleHeaderConverter";
pub(super) const STRING_CONVERTER: &str = "org.apache.kafka.connect.storage.StringConverter";
pub(super) const JSON_CONVERTER: &str = "org.apache.kafka.connect.json.JsonConverter";
pub(super) const BYTE_ARRAY_CONVERTER: &str =
    "org.apache.kafka.connect.converters.ByteArrayConverter";
pub(super) const HEADER_CONVERTERS: [&str; 4] =
    [SIMPLE_HEADER_CONVERTER, STRING_CONVERTER, JSON_CONVERTER, BYTE_ARRAY_CONVERTER];

impl Plugins {
    pub(super) fn converter_plugin(&self, name: &str) -> Option<&Arc<dyn ConverterPlugin>> {
        self.converters
            .iter()
            .find(|(class, _)| answers_to(class, PluginKind::Converter, name))
            .map(|(_, plugin)| plugin)
    }

    /// Creates a key or value converter. `config` must have its prefix removed.
    ///
    /// # Errors
    /// If the class is unknown or the configuration is invalid.
    pub fn converter(
        &self,
        name: &str,
        role: Role,
        config: &Config,
    ) -> Result<Arc<dyn Converter>, DataError> {
        let plugin =
            self.converter_plugin(name).ok_or_else(|| DataError::new(self.not_found(name)))?;
        let (_, problems) = plugin.config_def().parse(config);
        if let Some(problem) = problems.into_iter().next() {
            return Err(DataError::new(problem.message));
        }
        Ok(Arc::from(plugin.make(role, config)?))
    }

    /// Creates a header converter.
    ///
    /// # Errors
    /// If the class is unknown or the configuration is invalid.
    pub fn header_converter(
        &self,
        name: &str,
        config: &Config,
    ) -> Result<Arc<dyn HeaderConverter>, DataError> {
        let class = HEADER_CONVERTERS.into_iter().find(|class| {
            answers_to(class, PluginKind::Converter, name)
                || answers_to(class, PluginKind::HeaderConverter, name)
        });
        Ok(match class {
            Some(SIMPLE_HEADER_CONVERTER) => Arc::new(SimpleHeaderConverter),
            Some(STRING_CONVERTER) => Arc::new(StringConverter),
            Some(JSON_CONVERTER) => Arc::new(JsonPlugin::converter(config)?),
            Some(BYTE_ARRAY_CONVERTER) => Arc::new(ByteArrayConverter),
            _ => return Err(DataError::new(self.not_found(name))),
        })
    }
}
