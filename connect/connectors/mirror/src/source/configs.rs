//! Determines the configs of a target topic. No I/O.

use std::collections::BTreeMap;

use client::{ConfigEntry, ConfigOp};
use protocol::records::IMPORT_CONFIG;

use super::retention::{self, RetentionMismatch};
use crate::filter::NameSet;

#[derive(Clone, Debug)]
pub(crate) struct ConfigRules {
    pub(crate) excluded: NameSet,
    /// Whether to also copy the configs that the source topic inherits from its brokers.
    pub(crate) copies_defaults: bool,
    pub(crate) uses_log_append_time: bool,
}

impl ConfigRules {
    /// Returns whether a config is neither copied to nor removed from the target topic.
    pub(crate) fn is_local(&self, name: &str) -> bool {
        name == IMPORT_CONFIG
            || archive_api::topic_configs::is_automatic(name)
            || self.excluded.matches(name)
    }

    /// Returns the configs that the target topic should have.
    pub(crate) fn desired_configs(
        &self,
        source_configs: &[ConfigEntry],
    ) -> BTreeMap<String, String> {
        let is_copied = |entry: &&ConfigEntry| {
            (entry.is_of_topic() || self.copies_defaults)
                && !entry.read_only
                && !self.is_local(&entry.name)
        };
        let copied = source_configs.iter().filter(is_copied);
        let timestamp_type = ("message.timestamp.type".to_owned(), "LogAppendTime".to_owned());
        let copied = copied.filter_map(|entry| Some((entry.name.clone(), entry.value.clone()?)));
        copied.chain(self.uses_log_append_time.then_some(timestamp_type)).collect()
    }

    pub(super) fn retention_mismatches(
        &self,
        source_configs: &[ConfigEntry],
        target_configs: &[ConfigEntry],
    ) -> Vec<RetentionMismatch> {
        let mut retention_mismatches =
            retention::retention_mismatches(source_configs, target_configs);
        retention_mismatches.retain(|mismatch| !self.excluded.matches(&mismatch.name));
        retention_mismatches
    }

    /// Returns the changes that apply the desired configs, except excluded ones. Retention that the
    /// source inherits from its brokers is changed only if the target would delete more.
    pub(crate) fn changes(
        &self,
        source_configs: &[ConfigEntry],
        target_configs: &[ConfigEntry],
    ) -> Vec<(String, ConfigOp)> {
        let mut desired = self.desired_configs(source_configs);
        desired.extend(
            self.retention_mismatches(source_configs, target_configs)
                .into_iter()
                .map(|mismatch| (mismatch.name, mismatch.source_value)),
        );
        let mut changes = Vec::new();
        for entry in target_configs.iter().filter(|entry| entry.is_of_topic()) {
            match desired.get(&entry.name) {
                None if self.is_local(&entry.name)
                    || retention::is_retention_config(&entry.name) => {}
                None => changes.push((entry.name.clone(), ConfigOp::Delete)),
                value if value == entry.value.as_ref() => drop(desired.remove(&entry.name)),
                Some(_) => {}
            }
        }
        changes.extend(desired.into_iter().map(|(name, value)| (name, ConfigOp::Set(value))));
        changes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A `!` marks a config that is set on the topic.
    fn entries(configs: &str) -> Vec<ConfigEntry> {
        let entry = |(name, value): (&str, &str)| ConfigEntry {
            name: name.trim_start_matches('!').to_owned(),
            value: Some(value.to_owned()),
            source: if name.starts_with('!') { 1 } else { 4 },
            is_default: false,
            read_only: false,
            is_sensitive: false,
        };
        configs.split(' ').filter_map(|item| item.split_once('=')).map(entry).collect()
    }

    #[test]
    fn target_defaults_never_shorten_retention() {
        let excluded = NameSet::from_patterns("", &["retention.bytes"]).unwrap();
        let rules = ConfigRules { excluded, copies_defaults: false, uses_log_append_time: false };
        for (source_configs, target_configs, expected) in [
            ("retention.ms=-1", "retention.ms=7", "retention.ms=-1"),
            ("retention.ms=30", "!retention.ms=7", "retention.ms=30"),
            ("retention.ms=-1", "!retention.ms=-1", ""),
            ("retention.ms=7", "retention.ms=-1", ""),
            ("retention.ms=7", "!retention.ms=30", ""),
            ("!retention.ms=7", "retention.ms=-1", "retention.ms=7"),
            ("retention.bytes=-1", "retention.bytes=7", ""),
            ("delete.retention.ms=9", "delete.retention.ms=1", "delete.retention.ms=9"),
            ("cleanup.policy=compact", "cleanup.policy=delete", "cleanup.policy=compact"),
            ("cleanup.policy=delete", "cleanup.policy=compact,delete", "cleanup.policy=delete"),
            ("cleanup.policy=", "cleanup.policy=delete", "cleanup.policy="),
            ("cleanup.policy=delete,compact", "cleanup.policy=compact", ""),
            ("!import.source=a", "import.source=", ""),
            ("import.source=", "!import.source=a", ""),
            ("segment.ms=9", "!segment.ms=1", "segment.ms"),
        ] {
            let changes = rules.changes(&entries(source_configs), &entries(target_configs));
            let displayed = changes.iter().map(|(name, change)| match change {
                ConfigOp::Set(value) => format!("{name}={value}"),
                ConfigOp::Delete => name.clone(),
            });
            assert_eq!(String::from_iter(displayed), expected, "{source_configs} {target_configs}");
        }
    }
}
