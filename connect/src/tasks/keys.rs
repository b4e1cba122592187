//! Connector configuration definitions.

use crate::api::Connector;
use crate::api::config::ConfigDef;
use crate::definitions::connector::{sink_def, source_def};
use crate::plugins::PluginKind;

/// Returns a connector's common and plugin-specific keys.
pub fn full_def(kind: PluginKind, connector: &dyn Connector) -> ConfigDef {
    let base = if kind == PluginKind::Sink { sink_def() } else { source_def() };
    base.extend(connector.config_def())
}
