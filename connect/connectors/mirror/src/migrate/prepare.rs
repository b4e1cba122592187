//! Creates the target topics in import mode.

use std::collections::{BTreeMap, HashSet};

use client::{ClientError, ConfigOp, NewTopic};
use protocol::records::IMPORT_CONFIG;
use protocol::{ErrorCode, Uuid};
use tokio::time::Instant;

use super::logs::offset_bounds;
use super::topics::Topic;
use super::{MigrateError, Migration};
use crate::POLL_WAIT;
use crate::error::{ClusterError, ErrorContext};
use crate::source::target_topics::{MAX_ITEMS_PER_REQUEST, VISIBILITY_TIMEOUT, saturating_i32};

impl Migration {
    /// Returns the selected topics once each is complete and in import mode on the target.
    ///
    /// `known_ids` collects the ids of these target topics. A known topic that has left import mode
    /// is not put back into it, even if it is empty, because it may have been released to
    /// producers.
    pub(super) async fn prepare(
        &self,
        known_ids: &mut HashSet<Uuid>,
    ) -> Result<Vec<Topic>, MigrateError> {
        let mut topics = self.topics().await?;
        // All topics are checked before any is changed.
        for topic in topics.iter().filter(|topic| !topic.is_importing()) {
            self.check_unused(topic, known_ids).await?;
        }
        let missing: Vec<&Topic> = topics.iter().filter(|topic| topic.target.is_none()).collect();
        for missing in missing.chunks(MAX_ITEMS_PER_REQUEST) {
            self.create(missing).await?;
        }
        for topic in topics.iter().filter(|topic| topic.target.is_some()) {
            self.adopt(topic).await?;
        }
        let deadline = Instant::now() + VISIBILITY_TIMEOUT;
        while let Some(topic) =
            topics.iter().find(|topic| !topic.is_importing() || !topic.is_complete())
        {
            if Instant::now() > deadline {
                let action = format!("prepare topic {} on the target", topic.name);
                return Err(ClusterError::Timeout(action).into());
            }
            tokio::time::sleep(POLL_WAIT).await;
            topics = self.topics().await?;
        }
        *known_ids = topics
            .iter()
            .flat_map(|topic| &topic.target)
            .map(|target| target.description.topic_id)
            .collect();
        Ok(topics)
    }

    async fn check_unused(
        &self,
        topic: &Topic,
        known_ids: &HashSet<Uuid>,
    ) -> Result<(), MigrateError> {
        let Some(target) = &topic.target else { return Ok(()) };
        let partitions = Vec::from_iter(topic.partitions());
        let bounds = offset_bounds(&self.target.admin(), &partitions, "target").await?;
        if known_ids.contains(&target.description.topic_id)
            || bounds.values().any(|range| range.end > 0)
        {
            let (topic, origin) = (topic.name.clone(), topic.origin.clone());
            return Err(MigrateError::TargetInUse { topic, origin });
        }
        Ok(())
    }

    /// Puts an existing topic into import mode, and adds the partitions that it lacks.
    async fn adopt(&self, topic: &Topic) -> Result<(), MigrateError> {
        let (target, name) = (self.target.admin(), &topic.name);
        if !topic.is_importing() {
            let change = (IMPORT_CONFIG.to_owned(), ConfigOp::Set(topic.origin.clone()));
            let result = target.alter_topic_configs(name, vec![change]).await;
            check_import_mode(result, name)?;
        }
        if !topic.is_complete() {
            let action = format!("add partitions to topic {name} on the target");
            let desired = [(name.clone(), saturating_i32(topic.source.partition_count()))];
            for (_, result) in target.create_partitions(&desired).await.context(&action)? {
                match result {
                    // Another process has added them.
                    Err(error) if error.code == ErrorCode::INVALID_PARTITIONS => {}
                    result => result.map_err(ClientError::from).context(&action)?,
                }
            }
        }
        Ok(())
    }

    async fn create(&self, topics: &[&Topic]) -> Result<(), MigrateError> {
        let (target, action) = (self.target.admin(), "create topics on the target");
        let brokers = target.describe_cluster().await.context(action)?.brokers.len();
        let new_topic = |topic: &Topic, mut configs: BTreeMap<String, String>| {
            let replicas = topic
                .source
                .description
                .partitions
                .iter()
                .map(|partition| partition.replicas.len());
            let replicas = i16::try_from(replicas.min().unwrap_or(1).min(brokers)).unwrap_or(-1);
            configs.insert(IMPORT_CONFIG.to_owned(), topic.origin.clone());
            NewTopic {
                name: topic.name.clone(),
                partitions: saturating_i32(topic.source.partition_count()),
                replication_factor: self.options.replication_factor.unwrap_or(replicas),
                configs,
            }
        };
        let desired = topics.iter().map(|topic| {
            new_topic(topic, self.config_rules.desired_configs(&topic.source.configs))
        });
        let mut results = target.create_topics(desired.collect()).await.context(action)?;
        // These topics get their configs one by one later, which reports the rejected ones.
        let rejected = results.extract_if(.., |(_, result)| {
            result.as_ref().is_err_and(|error| error.code == ErrorCode::INVALID_CONFIG)
        });
        let rejected: HashSet<String> = rejected.map(|(name, _)| name).collect();
        if !rejected.is_empty() {
            let retries = topics.iter().filter(|topic| rejected.contains(&topic.name));
            let retries = retries.map(|topic| new_topic(topic, BTreeMap::new())).collect();
            results.extend(target.create_topics(retries).await.context(action)?);
        }
        results
            .into_iter()
            .try_for_each(|(name, result)| check_import_mode(result.map_err(Into::into), &name))
    }
}

/// Interprets the result of a request that sets `import.source`.
fn check_import_mode(result: Result<(), ClientError>, topic: &str) -> Result<(), MigrateError> {
    match result {
        Err(error) if error.code() == Some(ErrorCode::TOPIC_ALREADY_EXISTS) => Ok(()),
        Err(error) if error.code() == Some(ErrorCode::INVALID_CONFIG) => {
            Err(MigrateError::Unsupported { reason: error.to_string() })
        }
        result => Ok(result.context(format_args!("prepare topic {topic} on the target"))?),
    }
}
