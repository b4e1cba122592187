//! Finds plugins by their names.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::alternatives::alternative;
use super::builtin::BINARY_DATA;
use super::converters::{BYTE_ARRAY_CONVERTER, SIMPLE_HEADER_CONVERTER};
use super::{AnyConnector, PluginInfo, PluginKind, Plugins};
use crate::api::config::ConfigDef;
use crate::api::{ConfigProviderPlugin, PredicatePlugin, TransformationPlugin};

/// Vendor-specific and former class names, with the class that each stands for.
const ALIASES: [(&str, &str); 2] = [
    ("io.confluent.connect.replicator.util.ByteArrayConverter", BYTE_ARRAY_CONVERTER),
    ("io.debezium.converters.ByteBufferConverter", BINARY_DATA),
];

impl Plugins {
    /// Explains how to enable a class that this build lacks.
    pub(crate) fn install_hint(&self, name: &str) -> Option<String> {
        let kinds = [PluginKind::Source, PluginKind::Converter];
        let is_named = |class: &str| kinds.iter().any(|kind| matches_name(class, *kind, name));
        let (class, command) = self.missing.iter().find(|(class, _)| is_named(class))?;
        Some(format!(
            "This build does not have {class}. Add it with `{command}`, \
             or install with `--features full`."
        ))
    }

    pub(crate) fn not_found(&self, name: &str) -> String {
        self.install_hint(name)
            .unwrap_or_else(|| format!("Class {name} could not be found. {}", alternative(name)))
    }

    /// Looks up a transformation by class name.
    pub fn transformation(
        &self,
        name: &str,
    ) -> Option<(&'static str, &Arc<dyn TransformationPlugin>)> {
        by_class(&self.transformations, name)
    }

    /// Looks up a predicate by class name.
    pub fn predicate(&self, name: &str) -> Option<(&'static str, &Arc<dyn PredicatePlugin>)> {
        by_class(&self.predicates, name)
    }

    /// Looks up a config provider by class name.
    pub fn provider(&self, name: &str) -> Option<(&'static str, &Arc<dyn ConfigProviderPlugin>)> {
        by_class(&self.providers, name)
    }

    /// Lists transformations, then predicates, with their REST plugin types.
    pub fn further(&self) -> impl Iterator<Item = (&'static str, &'static str)> {
        let transformations = self.transformations.keys().map(|class| (*class, "transformation"));
        transformations.chain(self.predicates.keys().map(|class| (*class, "predicate")))
    }

    /// Lists connectors, then converters, sorted by class name.
    pub fn list(&self) -> Vec<PluginInfo> {
        let connectors = self
            .connectors
            .iter()
            .map(|(class, factory)| PluginInfo { class, kind: factory().kind() });
        let converters =
            self.converters.keys().map(|class| PluginInfo { class, kind: PluginKind::Converter });
        let headers = self
            .header_converter_classes()
            .map(|class| PluginInfo { class, kind: PluginKind::HeaderConverter });
        connectors.chain(converters).chain(headers).collect()
    }

    /// Creates a connector and returns it with its full class name.
    pub fn connector(&self, name: &str) -> Option<(&'static str, AnyConnector)> {
        self.connectors.iter().find_map(|(class, factory)| {
            let connector = factory();
            matches_name(class, connector.kind(), name).then_some((*class, connector))
        })
    }

    /// Returns a plugin's configuration keys, excluding the common connector keys.
    pub fn config_def(&self, name: &str) -> Option<ConfigDef> {
        if let Some((_, connector)) = self.connector(name) {
            return Some(connector.connector().config_def());
        }
        if let Some(plugin) = self.converter_plugin(name) {
            return Some(plugin.config_def());
        }
        let transformation = self.transformation(name).map(|(_, plugin)| plugin.config_def());
        let def =
            transformation.or_else(|| self.predicate(name).map(|(_, plugin)| plugin.config_def()));
        let simple = || {
            matches_name(SIMPLE_HEADER_CONVERTER, PluginKind::HeaderConverter, name)
                .then(ConfigDef::new)
        };
        def.or_else(simple)
    }
}

/// Looks up a plugin by full or simple class name.
fn by_class<'a, T>(
    plugins: &'a BTreeMap<&'static str, T>,
    name: &str,
) -> Option<(&'static str, &'a T)> {
    let is_named = |class: &str| class == name || class.rsplit('.').next() == Some(name);
    plugins.iter().find(|(class, _)| is_named(class)).map(|(class, plugin)| (*class, plugin))
}

pub(super) fn matches_name(class: &str, kind: PluginKind, name: &str) -> bool {
    let name = name.trim();
    let simple = class.rsplit('.').next().unwrap_or(class);
    let is_alias = ALIASES.contains(&(name, class));
    name == class || name == simple || simple.strip_suffix(kind.suffix()) == Some(name) || is_alias
}
