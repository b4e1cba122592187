//! Creates converters and header converters by name.

use std::sync::Arc;

use bytes::Bytes;

use super::lookup::matches_name;
use super::{PluginKind, Plugins};
use crate::api::config::Config;
use crate::api::{Converter, ConverterPlugin, DataError, HeaderConverter, Role, SchemaAndValue};
use crate::converters::SimpleHeaderConverter;

/// The only converter that is limited to headers.
pub(super) const SIMPLE_HEADER_CONVERTER: &str =
    "org.apache.kafka.connect.storage.SimpleHeaderConverter";
pub(super) const STRING_CONVERTER: &str = "org.apache.kafka.connect.storage.StringConverter";
pub(super) const JSON_CONVERTER: &str = "org.apache.kafka.connect.json.JsonConverter";
pub(super) const BYTE_ARRAY_CONVERTER: &str =
    "org.apache.kafka.connect.converters.ByteArrayConverter";

impl Plugins {
    pub(super) fn converter_plugin(&self, name: &str) -> Option<&Arc<dyn ConverterPlugin>> {
        self.converters
            .iter()
            .find(|(class, _)| matches_name(class, PluginKind::Converter, name))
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
        let is_named = |class: &&str| {
            matches_name(class, PluginKind::Converter, name)
                || matches_name(class, PluginKind::HeaderConverter, name)
        };
        match self.header_converter_classes().find(is_named) {
            Some(SIMPLE_HEADER_CONVERTER) => Ok(Arc::new(SimpleHeaderConverter)),
            Some(class) => {
                Ok(Arc::new(HeaderAdapter(self.converter(class, Role::Value, config)?)))
            }
            None => Err(DataError::new(self.not_found(name))),
        }
    }

    /// All of Kafka's own converters also convert headers.
    pub(super) fn header_converter_classes(&self) -> impl Iterator<Item = &'static str> {
        let classes =
            self.converters.keys().copied().filter(|item| item.starts_with("org.apache.kafka."));
        std::iter::once(SIMPLE_HEADER_CONVERTER).chain(classes)
    }
}

/// Adapts a converter that does not depend on the topic.
#[derive(Debug)]
struct HeaderAdapter(Arc<dyn Converter>);

impl HeaderConverter for HeaderAdapter {
    fn from_connect(&self, value: &SchemaAndValue) -> Result<Option<Bytes>, DataError> {
        self.0.from_connect("", value)
    }

    fn to_connect(&self, bytes: Option<&Bytes>) -> Result<SchemaAndValue, DataError> {
        self.0.to_connect("", bytes)
    }

    fn preserves_bytes(&self) -> bool {
        self.0.preserves_bytes()
    }
}
