//! Validates a connector's common, plugin, converter and transformation keys.

use client::suggest::nearest;

use crate::api::config::{Config, ConfigDef, ConfigProblem};
use crate::definitions::connector::{
    CONNECTOR_CLASS, HEADER_CONVERTER, KEY_CONVERTER, NAME, VALUE_CONVERTER, source_def,
};
use crate::definitions::info::ConfigInfos;
use crate::plugins::alternatives::alternative;
use crate::plugins::{AnyConnector, PluginKind, Plugins};
use crate::providers::Providers;
use crate::settings::WorkerSettings;
use crate::tasks::converters::Converters;
pub use crate::tasks::keys::full_def;
use crate::tasks::sink_task::group_id;
use crate::tasks::{exactly_once, overrides, source_offsets, subscription, topic_creation};
use crate::transforms::{self, Chain, Scripts};

/// Returns the definition for a configuration, if its class is known.
pub fn def_of(plugins: &Plugins, config: &Config) -> Option<ConfigDef> {
    let (_, connector) = plugins.connector(config.get(CONNECTOR_CLASS)?.trim())?;
    Some(full_def(connector.kind(), connector.connector()).extend(transforms::def(plugins, config)))
}

/// Returns whether `config` describes a source that never reaches the end of its input, on a worker
/// with these `properties`. Blocks while it resolves the references in `config`.
#[doc(hidden)]
pub fn is_unbounded(plugins: &Plugins, properties: &Config, config: &Config) -> bool {
    let class = config.get(CONNECTOR_CLASS).map_or_default(|class| class.trim());
    let Some((_, plugin)) = plugins.connector(class) else { return false };
    let resolved = Providers::available(plugins, properties).resolve_available(config);
    resolved.is_ok_and(|resolved| plugin.connector().is_unbounded(&resolved.config))
}

/// Validates a configuration. An unknown class is reported as the only error.
pub fn validate(plugins: &Plugins, settings: &WorkerSettings, config: &Config) -> ConfigInfos {
    validate_change(plugins, settings, config, None)
}

/// As [`validate`], for a connector that may have a `stored` configuration.
pub(super) fn validate_change(
    plugins: &Plugins,
    settings: &WorkerSettings,
    config: &Config,
    stored: Option<&Config>,
) -> ConfigInfos {
    let class = config.get(CONNECTOR_CLASS).map_or_default(|class| class.trim());
    let Some((class, connector)) = plugins.connector(class) else {
        return ConfigInfos::check(class, &source_def(), config, |_| {
            vec![unknown_class(plugins, config)].into_iter().flatten().collect()
        });
    };
    let def = full_def(connector.kind(), connector.connector());
    let missing = settings.providers().missing(config, stored);
    let resolved =
        if missing.is_empty() { settings.providers().resolve(config) } else { Err(missing) };
    let mut problems = match resolved {
        Ok(resolved) => resolved.redactor.redact_problems(problems(
            plugins,
            settings,
            &connector,
            &def,
            &resolved.config,
        )),
        Err(problems) => problems,
    };
    if connector.kind() == PluginKind::Source {
        problems.extend(source_offsets::configured_topic(settings, config).err());
    }
    ConfigInfos::with_problems(
        class,
        &def.extend(transforms::def(plugins, config)),
        config,
        problems,
    )
}

/// The problems of a configuration whose references are resolved.
fn problems(
    plugins: &Plugins,
    settings: &WorkerSettings,
    connector: &AnyConnector,
    def: &ConfigDef,
    config: &Config,
) -> Vec<ConfigProblem> {
    let (parsed, mut problems) = def.parse(config);
    let plugin_problems = connector.connector().validate(config);
    let are_keys_valid = problems.is_empty() && plugin_problems.is_empty();
    problems.extend(Converters::make(plugins, settings, config).err().unwrap_or_default());
    problems.extend(Chain::make(plugins, config, Scripts::of(settings)).err().unwrap_or_default());
    let worker = &settings.properties;
    problems.extend(overrides::access_problems(worker, config));
    problems.extend(overrides::producer(worker, config).err().unwrap_or_default());
    problems.extend(overrides::consumer(worker, config).err().unwrap_or_default());
    let reserved = &settings.tasks.reserved;
    problems.extend(reserved.check_dead_letters(&parsed).err());
    if connector.kind() == PluginKind::Sink {
        let group = group_id(parsed.text(NAME).unwrap_or_default());
        problems.extend(reserved.check_sink(&group, &parsed).err());
        problems.extend(subscription::pattern(&parsed, reserved).err());
    }
    if let AnyConnector::Source(source) = connector {
        // A connector cannot tell its guarantees from an invalid configuration.
        if are_keys_valid {
            problems.extend(exactly_once::checks::problems(settings, &**source, &parsed, config));
        }
        problems.extend(topic_creation::check(&parsed, config).err());
    }
    for topic in connector.connector().uses(config).topics_written {
        let key = config.iter().find(|(_, value)| value.trim() == topic);
        let key = key.map_or(CONNECTOR_CLASS, |(key, _)| key);
        problems.extend(reserved.check_write(&topic).err().map(|e| ConfigProblem::invalid(key, e)));
    }
    problems
        .extend(plugin_problems.into_iter().map(|(key, message)| ConfigProblem { key, message }));
    problems
}

/// Reports an unknown class. The definition reports a missing one.
fn unknown_class(plugins: &Plugins, config: &Config) -> Option<ConfigProblem> {
    let class = config.get(CONNECTOR_CLASS)?;
    if let Some(message) = plugins.install_hint(class.trim()) {
        return Some(ConfigProblem { key: CONNECTOR_CLASS.to_owned(), message });
    }
    let available: Vec<&str> = plugins
        .list()
        .iter()
        .filter(|plugin| matches!(plugin.kind, PluginKind::Source | PluginKind::Sink))
        .map(|plugin| plugin.class)
        .collect();
    Some(ConfigProblem {
        key: CONNECTOR_CLASS.to_owned(),
        message: format!(
            "Failed to find any class that implements Connector and which name matches {class}. \
             {} The available connectors are: {}",
            alternative(class.trim()),
            available.join(", ")
        ),
    })
}

/// Prefix of the key that marks operator-managed connectors.
pub(super) const OPERATOR_PREFIX: &str = "vltava.dev/";

/// Prefixes of keys that belong to something other than the connector itself.
const PREFIXES: [&str; 5] = [
    "topic.creation.",
    "producer.override.",
    "consumer.override.",
    "admin.override.",
    OPERATOR_PREFIX,
];

/// Returns unrecognized, possibly misspelled keys. Kafka ignores them, so [`validate`] does too.
pub fn unknown_keys(plugins: &Plugins, config: &Config) -> Vec<String> {
    let Some(def) = def_of(plugins, config) else { return Vec::new() };
    config
        .keys()
        .filter(|key| def.key(key).is_none())
        .filter(|key| match key.split_once(".converter.") {
            // A converter's keys apply only if the connector also names its class.
            Some((side @ ("key" | "value" | "header"), _)) => {
                !config.contains_key(&format!("{side}.converter"))
            }
            _ => !PREFIXES.iter().any(|prefix| key.starts_with(prefix)),
        })
        .filter(|key| !matches_wildcard(&def, key))
        .cloned()
        .collect()
}

/// Returns a suggestion for each unrecognized key that resembles an unset key of the connector or
/// of its converters.
#[doc(hidden)]
pub fn misspelt_keys(plugins: &Plugins, config: &Config) -> Vec<ConfigProblem> {
    let Some(def) = def_of(plugins, config) else { return Vec::new() };
    let mut defined: Vec<String> = def.keys().iter().map(|key| key.name.clone()).collect();
    for converter in [KEY_CONVERTER, VALUE_CONVERTER, HEADER_CONVERTER] {
        let options = config.get(converter).and_then(|class| plugins.config_def(class.trim()));
        let options = options.unwrap_or_default();
        defined.extend(options.keys().iter().map(|key| format!("{converter}.{}", key.name)));
    }
    let is_recognized = |key: &String| {
        defined.contains(key)
            || PREFIXES.iter().any(|prefix| key.starts_with(prefix))
            || matches_wildcard(&def, key)
    };
    let mut problems = Vec::new();
    for key in config.keys().filter(|key| !is_recognized(key)) {
        let unset = defined.iter().map(String::as_str).filter(|name| !config.contains_key(*name));
        let completed = completion(key, &defined).filter(|name| !config.contains_key(*name));
        if let Some(suggestion) = nearest(key, unset).or(completed) {
            let message = format!("unknown key \"{key}\"; did you mean \"{suggestion}\"?");
            problems.push(ConfigProblem { key: key.clone(), message });
        }
    }
    problems
}

/// Returns the shortest defined key that consists of `key` and further dot-separated parts.
fn completion<'a>(key: &str, defined: &'a [String]) -> Option<&'a str> {
    let prefix = format!("{key}.");
    let names = defined.iter().map(String::as_str);
    names.filter(|name| name.starts_with(&prefix)).min_by_key(|name| name.len())
}

/// Returns whether a definition such as `column.mask.*` covers the key.
fn matches_wildcard(def: &ConfigDef, key: &str) -> bool {
    key.match_indices('.').any(|(end, _)| def.key(&format!("{}.*", &key[..end])).is_some())
}

#[cfg(test)]
#[path = "validate_tests.rs"]
mod tests;
