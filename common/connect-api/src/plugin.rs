//! Plugin registration.

use std::sync::Arc;

use super::converter::ConverterPlugin;
use super::provider::ConfigProviderPlugin;
use super::sink::SinkConnector;
use super::source::SourceConnector;
use super::transformation::{PredicatePlugin, TransformationPlugin};

/// A plugin and its class name. As in Kafka, users may give just the simple name.
#[derive(Clone)]
#[non_exhaustive]
pub enum Plugin {
    Source(&'static str, fn() -> Box<dyn SourceConnector>),
    Sink(&'static str, fn() -> Box<dyn SinkConnector>),
    Converter(&'static str, Arc<dyn ConverterPlugin>),
    Transformation(&'static str, Arc<dyn TransformationPlugin>),
    Predicate(&'static str, Arc<dyn PredicatePlugin>),
    ConfigProvider(&'static str, Arc<dyn ConfigProviderPlugin>),
}

impl Plugin {
    pub fn class(&self) -> &'static str {
        match self {
            Plugin::Source(class, _)
            | Plugin::Sink(class, _)
            | Plugin::Converter(class, _)
            | Plugin::Transformation(class, _)
            | Plugin::Predicate(class, _)
            | Plugin::ConfigProvider(class, _) => class,
        }
    }
}

impl std::fmt::Debug for Plugin {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.class())
    }
}
