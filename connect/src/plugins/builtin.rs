//! Built-in plugins.

use std::sync::Arc;

use super::binary_data::BinaryDataPlugin;
use super::converters::{BYTE_ARRAY_CONVERTER, JSON_CONVERTER, STRING_CONVERTER};
use super::{AnyConnector, Plugins, config_providers};
use crate::api::ConverterPlugin;
use crate::connectors::file::{
    FileStreamSinkConnector, FileStreamSourceConnector, FinishedFileSourceConnector,
};
use crate::converters::cloud_events::{self, CloudEventsPlugin};
use crate::converters::{ByteArrayPlugin, FixedPlugin, JsonPlugin, StringPlugin};

pub(super) const BINARY_DATA: &str = "io.debezium.converters.BinaryDataConverter";
const FILE_SOURCE: &str = "org.apache.kafka.connect.file.FileStreamSourceConnector";

impl Plugins {
    /// Configures plugins for finite input. The last line needs no terminator, and idle sinks close
    /// their files.
    #[must_use]
    pub fn for_finished_files(mut self) -> Plugins {
        self.add_connector(FILE_SOURCE, || {
            AnyConnector::Source(Box::new(FinishedFileSourceConnector))
        });
        self.is_input_finished = true;
        self
    }

    /// Returns all built-in plugins.
    pub fn builtin() -> Plugins {
        let mut plugins = Plugins::default();
        plugins.add_connector(FILE_SOURCE, || {
            AnyConnector::Source(Box::new(FileStreamSourceConnector))
        });
        plugins.add_connector("org.apache.kafka.connect.file.FileStreamSinkConnector", || {
            AnyConnector::Sink(Box::new(FileStreamSinkConnector))
        });
        plugins.add_converter(BINARY_DATA, Arc::new(BinaryDataPlugin));
        plugins.add_converter(STRING_CONVERTER, Arc::new(StringPlugin));
        plugins.add_converter(JSON_CONVERTER, Arc::new(JsonPlugin));
        plugins.add_converter(BYTE_ARRAY_CONVERTER, Arc::new(ByteArrayPlugin));
        plugins.add_converter(cloud_events::CLASS, Arc::new(CloudEventsPlugin { avro: None }));
        let fixed = |name, plugin| (name, Arc::new(plugin) as Arc<dyn ConverterPlugin>);
        for (class, plugin) in [
            fixed("org.apache.kafka.connect.converters.BooleanConverter", FixedPlugin::BOOLEAN),
            fixed("org.apache.kafka.connect.converters.DoubleConverter", FixedPlugin::DOUBLE),
            fixed("org.apache.kafka.connect.converters.FloatConverter", FixedPlugin::FLOAT),
            fixed("org.apache.kafka.connect.converters.IntegerConverter", FixedPlugin::INTEGER),
            fixed("org.apache.kafka.connect.converters.LongConverter", FixedPlugin::LONG),
            fixed("org.apache.kafka.connect.converters.ShortConverter", FixedPlugin::SHORT),
        ] {
            plugins.add_converter(class, plugin);
        }
        plugins.add(connect_transforms::plugins());
        plugins.add(config_providers::plugins());
        plugins
    }
}
