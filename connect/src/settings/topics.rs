//! Keys for a worker's group and internal topics: `config.storage.*`, `offset.storage.*` and
//! `status.storage.*`.

use std::str::FromStr;

use super::{WorkerConfig, WorkerSettings};
use crate::api::config::{Config, ConfigProblem, with_prefix};
use crate::kafka::TopicSpec;

pub(crate) const CONFIG_STORAGE: &str = "config.storage.";
pub(crate) const OFFSET_STORAGE: &str = "offset.storage.";
pub(crate) const STATUS_STORAGE: &str = "status.storage.";
pub(crate) const PREFIXES: [&str; 3] = [CONFIG_STORAGE, OFFSET_STORAGE, STATUS_STORAGE];

pub(crate) const GROUP_ID: &str = "group.id";
pub(crate) const CONFIG_TOPIC: &str = "config.storage.topic";
pub(crate) const OFFSET_TOPIC: &str = "offset.storage.topic";
pub(crate) const STATUS_TOPIC: &str = "status.storage.topic";
pub(crate) const OFFSET_PARTITIONS: &str = "offset.storage.partitions";
pub(crate) const STATUS_PARTITIONS: &str = "status.storage.partitions";
/// Key suffix valid after each prefix.
pub(crate) const REPLICATION_FACTOR: &str = "replication.factor";

/// Returns whether a key is passed to the broker. Compaction cannot be overridden.
pub(crate) fn is_topic_config(key: &str) -> bool {
    let worker_keys =
        ["topic", "partitions", REPLICATION_FACTOR, "file.filename", "cleanup.policy"];
    PREFIXES
        .iter()
        .filter_map(|prefix| key.strip_prefix(prefix))
        .any(|name| !worker_keys.contains(&name))
}

impl WorkerConfig {
    /// Sets the group, and the topics' names and partitions, where `properties` have them.
    pub(crate) fn set_group(&mut self, properties: &Config) -> Result<(), ConfigProblem> {
        for (key, name) in [
            (GROUP_ID, &mut self.group_id),
            (CONFIG_TOPIC, &mut self.config_topic),
            (OFFSET_TOPIC, &mut self.offset_topic),
            (STATUS_TOPIC, &mut self.status_topic),
        ] {
            if let Some(value) = properties.get(key) {
                value.trim().clone_into(name);
            }
        }
        for (key, count) in [
            (OFFSET_PARTITIONS, &mut self.offset_partitions),
            (STATUS_PARTITIONS, &mut self.status_partitions),
        ] {
            *count = number(properties, key)?.unwrap_or(*count);
        }
        Ok(())
    }

    /// Applies the group and topic properties uniformly to all three topics, without per-topic
    /// configs. The replication factor is the last one set among the config, offset and status
    /// topics. Removes and returns conflicting keys.
    ///
    /// # Errors
    /// If a numeric value is invalid.
    pub fn take_uniform_topics(&mut self) -> Result<Vec<String>, ConfigProblem> {
        let properties = self.properties.clone();
        self.set_group(&properties)?;
        let mut factors = Vec::new();
        for key in PREFIXES.map(|prefix| format!("{prefix}{REPLICATION_FACTOR}")) {
            if let Some(factor) = number(&properties, &key)? {
                self.replication_factor = factor;
                factors.push((key, factor));
            }
        }
        let conflicting =
            factors.into_iter().filter(|(_, factor)| *factor != self.replication_factor);
        let configs = properties.into_keys().filter(|key| is_topic_config(key));
        let removed: Vec<String> = conflicting.map(|(key, _)| key).chain(configs).collect();
        self.properties.retain(|key, _| !removed.contains(key));
        Ok(removed)
    }
}

fn number<N: FromStr>(properties: &Config, key: &str) -> Result<Option<N>, ConfigProblem> {
    let invalid = |text: &String| ConfigProblem {
        key: key.to_owned(),
        message: format!("'{key}' must be a whole number, it is '{text}'"),
    };
    properties.get(key).map(|text| text.trim().parse().map_err(|_| invalid(text))).transpose()
}

impl WorkerSettings {
    /// Applies the replication factor and topic configs under `prefix` to `spec`.
    pub(crate) fn topic_spec(&self, prefix: &str, mut spec: TopicSpec) -> TopicSpec {
        for (name, value) in with_prefix(&self.properties, prefix) {
            if name == REPLICATION_FACTOR {
                spec.replication_factor = value.trim().parse().unwrap_or(spec.replication_factor);
            } else if is_topic_config(&format!("{prefix}{name}")) {
                spec.configs.insert(name, value.trim().to_owned());
            }
        }
        spec
    }
}

#[cfg(test)]
mod tests;
