//! The worker's plugin registry.
//!
//! As in Kafka, a plugin is found by its full class name
//! (`org.apache.kafka.connect.file.FileStreamSourceConnector`), simple name
//! (`FileStreamSourceConnector`) or alias (`FileStreamSource`).

pub(crate) mod alternatives;
mod binary_data;
mod builtin;
mod config_providers;
mod converters;
mod kind;
mod lookup;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::api::{
    ConfigProviderPlugin, ConverterPlugin, Plugin, PredicatePlugin, TransformationPlugin,
};
use crate::converters::cloud_events::{self, CloudEventsPlugin};

pub use kind::{AnyConnector, PluginInfo, PluginKind};

/// The version that REST reports for built-in plugins.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");

type ConnectorFactory = Arc<dyn Fn() -> AnyConnector + Send + Sync>;

/// The plugins of a worker. Further connectors are added where a worker is assembled.
#[derive(Clone, Default)]
pub struct Plugins {
    connectors: BTreeMap<&'static str, ConnectorFactory>,
    converters: BTreeMap<&'static str, Arc<dyn ConverterPlugin>>,
    transformations: BTreeMap<&'static str, Arc<dyn TransformationPlugin>>,
    predicates: BTreeMap<&'static str, Arc<dyn PredicatePlugin>>,
    providers: BTreeMap<&'static str, Arc<dyn ConfigProviderPlugin>>,
    /// Classes that this build lacks, each with the command that adds it.
    missing: BTreeMap<&'static str, String>,
    /// Whether the input is finite and all output must be written at its end.
    pub(crate) is_input_finished: bool,
}

impl std::fmt::Debug for Plugins {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list().entries(self.connectors.keys().chain(self.converters.keys())).finish()
    }
}

impl Plugins {
    pub fn add_connector(&mut self, class: &'static str, factory: fn() -> AnyConnector) {
        self.connectors.insert(class, Arc::new(factory));
    }

    pub fn add_converter(&mut self, class: &'static str, plugin: Arc<dyn ConverterPlugin>) {
        if class == cloud_events::AVRO_CLASS {
            let avro = Some(Arc::clone(&plugin));
            self.converters.insert(cloud_events::CLASS, Arc::new(CloudEventsPlugin { avro }));
        }
        self.converters.insert(class, plugin);
    }

    /// Adds plugins, replacing any with the same class.
    pub fn add(&mut self, plugins: impl IntoIterator<Item = Plugin>) {
        for plugin in plugins {
            match plugin {
                Plugin::Source(class, factory) => {
                    let factory = move || AnyConnector::Source(factory());
                    self.connectors.insert(class, Arc::new(factory));
                }
                Plugin::Sink(class, factory) => {
                    let factory = move || AnyConnector::Sink(factory());
                    self.connectors.insert(class, Arc::new(factory));
                }
                Plugin::Converter(class, plugin) => self.add_converter(class, plugin),
                Plugin::Transformation(class, plugin) => {
                    self.transformations.insert(class, plugin);
                }
                Plugin::Predicate(class, plugin) => {
                    self.predicates.insert(class, plugin);
                }
                Plugin::ConfigProvider(class, plugin) => {
                    self.providers.insert(class, plugin);
                }
                other => tracing::error!("this worker cannot use the plugin {other:?}"),
            }
        }
    }

    /// Registers a class that requires the binary's Cargo feature `feature`, for error messages.
    pub fn add_missing(&mut self, class: &'static str, feature: &'static str) {
        self.add_missing_with_command(class, format!("cargo build --release --features {feature}"));
    }

    /// Registers a class that this build lacks. The error for a config that names it suggests
    /// `command`.
    pub fn add_missing_with_command(&mut self, class: &'static str, command: String) {
        self.missing.insert(class, command);
    }
}
