//! The kinds of plugins.

use crate::api::{Connector, SinkConnector, SourceConnector};

/// The type of a plugin.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum PluginKind {
    Source,
    Sink,
    Converter,
    HeaderConverter,
}

impl PluginKind {
    /// Returns the name used in `/connector-plugins`.
    pub fn name(self) -> &'static str {
        match self {
            PluginKind::Source => "source",
            PluginKind::Sink => "sink",
            PluginKind::Converter => "converter",
            PluginKind::HeaderConverter => "header_converter",
        }
    }

    /// Returns the optional class name suffix.
    pub(super) fn suffix(self) -> &'static str {
        match self {
            PluginKind::Source | PluginKind::Sink => "Connector",
            PluginKind::Converter => "Converter",
            PluginKind::HeaderConverter => "HeaderConverter",
        }
    }
}

/// One plugin in a list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PluginInfo {
    pub class: &'static str,
    pub kind: PluginKind,
}

/// A new source or sink connector instance.
pub enum AnyConnector {
    Source(Box<dyn SourceConnector>),
    Sink(Box<dyn SinkConnector>),
}

impl std::fmt::Debug for AnyConnector {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.kind().name())
    }
}

impl AnyConnector {
    pub fn kind(&self) -> PluginKind {
        match self {
            AnyConnector::Source(_) => PluginKind::Source,
            AnyConnector::Sink(_) => PluginKind::Sink,
        }
    }

    pub fn connector(&self) -> &dyn Connector {
        match self {
            AnyConnector::Source(source) => source.as_ref(),
            AnyConnector::Sink(sink) => sink.as_ref(),
        }
    }

    pub fn connector_mut(&mut self) -> &mut dyn Connector {
        match self {
            AnyConnector::Source(source) => source.as_mut(),
            AnyConnector::Sink(sink) => sink.as_mut(),
        }
    }
}
