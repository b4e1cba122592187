//! Describes the selected topics on both clusters.

use std::collections::BTreeMap;

use client::{Admin, ClientError, ConfigEntry, TopicDescription, TopicPartition};
use protocol::records::IMPORT_CONFIG;
use protocol::{ErrorCode, Str};

use super::{MigrateError, Migration, compile_patterns};
use crate::error::{ClusterError, ErrorContext};
use crate::source::target_topics::{MAX_ITEMS_PER_REQUEST, saturating_i32};

/// A topic on one cluster.
#[derive(Debug)]
pub(super) struct DescribedTopic {
    pub(super) description: TopicDescription,
    pub(super) configs: Vec<ConfigEntry>,
}

impl DescribedTopic {
    /// Returns the effective value of a config, or an empty string.
    pub(super) fn config(&self, name: &str) -> &str {
        let entry = self.configs.iter().find(|entry| entry.name == name);
        entry.and_then(|entry| entry.value.as_deref()).unwrap_or_default().trim()
    }

    pub(super) fn has_policy(&self, policy: &str) -> bool {
        self.config("cleanup.policy").split(',').any(|entry| entry.trim() == policy)
    }

    pub(super) fn partition_count(&self) -> usize {
        self.description.partitions.len()
    }
}

/// A source topic, and the target's topic of the same name.
#[derive(Debug)]
pub(super) struct Topic {
    pub(super) name: String,
    /// The value of `import.source` that identifies the source topic.
    pub(super) origin: String,
    pub(super) source: DescribedTopic,
    pub(super) target: Option<DescribedTopic>,
}

impl Topic {
    pub(super) fn is_importing(&self) -> bool {
        self.target.as_ref().is_some_and(|target| target.config(IMPORT_CONFIG) == self.origin)
    }

    /// Returns whether the target has all partitions.
    pub(super) fn is_complete(&self) -> bool {
        self.target.as_ref().map(DescribedTopic::partition_count)
            >= Some(self.source.partition_count())
    }

    pub(super) fn is_compacted(&self) -> bool {
        self.target.iter().chain([&self.source]).any(|topic| topic.has_policy("compact"))
    }

    /// Returns the partitions that exist on both clusters.
    pub(super) fn partitions(&self) -> impl Iterator<Item = TopicPartition> {
        let on_target = self.target.as_ref().map_or(0, DescribedTopic::partition_count);
        let name = Str::copy(&self.name);
        (0..saturating_i32(on_target.min(self.source.partition_count())))
            .map(move |index| TopicPartition::new(name.clone(), index))
    }

    /// Rejects a target topic that cannot be a copy of the source topic.
    fn check(&self) -> Result<(), MigrateError> {
        let Some(target) = &self.target else { return Ok(()) };
        let (topic, found) = (self.name.clone(), target.config(IMPORT_CONFIG).to_owned());
        if !found.is_empty() && found != self.origin {
            return Err(MigrateError::OtherSource { topic, origin: self.origin.clone(), found });
        }
        let (on_source, on_target) = (self.source.partition_count(), target.partition_count());
        if on_target > on_source {
            return Err(MigrateError::TooManyPartitions { topic, on_source, on_target });
        }
        Ok(())
    }
}

impl Migration {
    /// Returns the selected topics, sorted by name.
    pub(super) async fn topics(&self) -> Result<Vec<Topic>, MigrateError> {
        let names = self.selected(&self.source.admin(), "source").await?;
        // The target is read first, since partitions are added to the source first.
        let mut targets = describe(&self.target.admin(), &names, "target").await?;
        let sources = describe(&self.source.admin(), &names, "source").await?;
        let pair = |(name, source): (String, DescribedTopic)| {
            let origin = format!("{}/{}", self.source_id, source.description.topic_id);
            let topic = Topic { target: targets.remove(&name), name, origin, source };
            topic.check().map(|()| topic)
        };
        sources.into_iter().map(pair).collect()
    }

    /// Rejects a pattern that selects no topic, because an empty copy would be reported as
    /// complete.
    pub(super) async fn check_selection(&self) -> Result<(), MigrateError> {
        let selected = self.selected(&self.source.admin(), "source").await?;
        for pattern in &self.options.topics {
            let matching = compile_patterns("topics", &[pattern])?;
            if !selected.iter().any(|name| matching.matches(name)) {
                return Err(MigrateError::NoTopics { pattern: pattern.clone() });
            }
        }
        if selected.is_empty() {
            return Err(MigrateError::NoTopics { pattern: String::new() });
        }
        Ok(())
    }

    /// Returns the copies whose source topic no longer exists.
    pub(super) async fn orphans(&self, topics: &[Topic]) -> Result<Vec<String>, ClusterError> {
        let target = self.target.admin();
        let mut names = self.selected(&target, "target").await?;
        names.retain(|name| topics.binary_search_by(|topic| topic.name.cmp(name)).is_err());
        let prefix = format!("{}/", self.source_id);
        let mut orphans = describe(&target, &names, "target").await?;
        orphans.retain(|_, topic| topic.config(IMPORT_CONFIG).starts_with(&prefix));
        Ok(orphans.into_keys().collect())
    }

    async fn selected(&self, admin: &Admin, side: &str) -> Result<Vec<String>, ClusterError> {
        let all =
            admin.list_topics().await.context(format_args!("list the topics of the {side}"))?;
        let selected = all.into_iter().filter(|topic| !topic.is_internal).map(|topic| topic.name);
        Ok(selected.filter(|name| self.topic_filter.accepts(name)).collect())
    }
}

/// Describes those of the topics that exist.
async fn describe(
    admin: &Admin,
    names: &[String],
    side: &str,
) -> Result<BTreeMap<String, DescribedTopic>, ClusterError> {
    let (mut found, action) = (BTreeMap::new(), format!("describe the topics of the {side}"));
    for names in names.chunks(MAX_ITEMS_PER_REQUEST) {
        let descriptions = admin.describe_topics(names).await.context(&action)?;
        let configs = admin.describe_topic_configs(names).await.context(&action)?;
        let mut configs = BTreeMap::from_iter(configs);
        for description in descriptions {
            let name = description.name.clone();
            let configs = match (&description.error, configs.remove(&name)) {
                (Some(error), _) if error.code == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => continue,
                (Some(error), _) => Err(error.clone().into()),
                (None, Some(configs)) => configs.map_err(ClientError::from),
                (None, None) => Err(ClientError::Incomplete("the configs")),
            };
            let configs = configs.context(format_args!("describe topic {name} on the {side}"))?;
            found.insert(name, DescribedTopic { description, configs });
        }
    }
    Ok(found)
}
