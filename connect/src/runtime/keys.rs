//! The keys by which a connector's configuration is read.

use crate::api::Connector;
use crate::config::ConfigDef;
use crate::config::connector::{sink_def, source_def};
use crate::plugins::PluginKind;

/// All keys of a connector: those that every connector of its kind has, and its own.
pub fn full_def(kind: PluginKind, connector: &dyn Connector) -> ConfigDef {
    let base = if kind == PluginKind::Sink { sink_def() } else { source_def() };
    base.extend(connector.config_def())
}
