//! Finds plugins by their names.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::converters::{BYTE_ARRAY_CONVERTER, HEADER_CONVERTERS, SIMPLE_HEADER_CONVERTER};
use super::{AnyConnector, PluginInfo, PluginKind, Plugins};
use crate::api::{ConfigProviderPlugin, PredicatePlugin, TransformationPlugin, Uses};
use crate::config::connector::CONNECTOR_CLASS;
use crate::config::{Config, ConfigDef};
use crate::providers::has_reference;
use crate::transforms::Chain;

/// What configurations of Confluent's Replicator call the converter of bytes.
const REPLICATORS_CONVERTER: &str = "io.confluent.connect.replicator.util.ByteArrayConverter";

impl Plugins {
    /// How to get a class that this build lacks.
    pub(crate) fn how_to_get(&self, name: &str) -> Option<String> {
        let kinds = [PluginKind::Source, PluginKind::Converter];
        let is_named = |class: &str| kinds.iter().any(|kind| answers_to(class, *kind, name));
        let (class, command) = self.missing.iter().find(|(class, _)| is_named(class))?;
        Some(format!(
            "This build does not have {class}. Add it with `{command}`, \
             or install with `--features full`."
        ))
    }

    /// The sentence about a class that is not there.
    pub(crate) fn not_found(&self, name: &str) -> String {
        self.how_to_get(name).unwrap_or_else(|| format!("Class {name} could not be found."))
    }

    /// What a connector of this configuration reads and writes, as far as that can be known before it runs. Topics have the names that
    /// its transformations give them.
    pub fn uses(&self, config: &Config) -> Uses {
        let class = config.get(CONNECTOR_CLASS).map_or("", |class| class.trim());
        let Some((_, connector)) = self.connector(class) else { return Uses::default() };
        let uses = connector.connector().uses(config);
        let chain = Chain::make(self, config).ok();
        let known = uses.topics_written.into_iter().filter(|topic| !has_reference(topic));
        let topics_written = known.filter_map(|topic| chain.as_ref()?.route(topic)).collect();
        Uses { topics_written, ..uses }
    }

    /// A transformation by its class name.
    pub fn transformation(
        &self,
        name: &str,
    ) -> Option<(&'static str, &Arc<dyn TransformationPlugin>)> {
        by_class(&self.transformations, name)
    }

    /// A predicate by its class name.
    pub fn predicate(&self, name: &str) -> Option<(&'static str, &Arc<dyn PredicatePlugin>)> {
        by_class(&self.predicates, name)
    }

    /// A config provider by its class name.
    pub fn provider(&self, name: &str) -> Option<(&'static str, &Arc<dyn ConfigProviderPlugin>)> {
        by_class(&self.providers, name)
    }

    /// Transformations, and then predicates, with the kind under which REST lists them.
    pub fn further(&self) -> impl Iterator<Item = (&'static str, &'static str)> {
        let transformations = self.transformations.keys().map(|class| (*class, "transformation"));
        transformations.chain(self.predicates.keys().map(|class| (*class, "predicate")))
    }

    /// All connectors and converters, connectors first, in the order of their class names.
    pub fn list(&self) -> Vec<PluginInfo> {
        let connectors =
            self.connectors.iter().map(|(class, make)| PluginInfo { class, kind: make().kind() });
        let converters =
            self.converters.keys().map(|class| PluginInfo { class, kind: PluginKind::Converter });
        let headers = HEADER_CONVERTERS
            .iter()
            .map(|class| PluginInfo { class, kind: PluginKind::HeaderConverter });
        connectors.chain(converters).chain(headers).collect()
    }

    /// A new connector and its full class name.
    pub fn connector(&self, name: &str) -> Option<(&'static str, AnyConnector)> {
        self.connectors.iter().find_map(|(class, make)| {
            let connector = make();
            answers_to(class, connector.kind(), name).then_some((*class, connector))
        })
    }

    /// The configuration keys of any plugin, without those that every connector has.
    pub fn config_def(&self, name: &str) -> Option<ConfigDef> {
        if let Some((_, connector)) = self.connector(name) {
            return Some(connector.connector().config_def());
        }
        if let Some(plugin) = self.converter_plugin(name) {
            return Some(plugin.config_def());
        }
        let transformation = self.transformation(name).map(|(_, plugin)| plugin.config_def());
        let further =
            transformation.or_else(|| self.predicate(name).map(|(_, plugin)| plugin.config_def()));
        let simple = || {
            answers_to(SIMPLE_HEADER_CONVERTER, PluginKind::HeaderConverter, name)
                .then(ConfigDef::new)
        };
        further.or_else(simple)
    }
}

/// A plugin by its class name, or by the last part of it.
fn by_class<'a, T>(
    plugins: &'a BTreeMap<&'static str, T>,
    name: &str,
) -> Option<(&'static str, &'a T)> {
    let is_named = |class: &str| class == name || class.rsplit('.').next() == Some(name);
    plugins.iter().find(|(class, _)| is_named(class)).map(|(class, plugin)| (*class, plugin))
}

pub(super) fn answers_to(class: &str, kind: PluginKind, name: &str) -> bool {
    let name = name.trim();
    let simple = class.rsplit('.').next().unwrap_or(class);
    let is_alias = class == BYTE_ARRAY_CONVERTER && name == REPLICATORS_CONVERTER;
    name == class || name == simple || simple.strip_suffix(kind.suffix()) == Some(name) || is_alias
}
