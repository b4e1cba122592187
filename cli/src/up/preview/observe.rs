//! Queries cluster state over the Kafka protocol.

use std::collections::BTreeMap;

use client::{Admin, ClientError, ConfigEntry, TopicDescription, TopicPartition};
use protocol::ErrorCode;

#[derive(Debug, Default)]
pub(super) struct Observed {
    /// Number of live brokers.
    pub(super) brokers: usize,
    /// The requested topics that exist, by Kafka name.
    pub(super) topics: BTreeMap<String, ObservedTopic>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct ObservedTopic {
    pub(super) partitions: Vec<ObservedPartition>,
    /// Topic-level overrides.
    pub(super) config: BTreeMap<String, String>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct ObservedPartition {
    pub(super) replicas: usize,
    /// `None` if the size is unknown.
    pub(super) bytes: Option<u64>,
}

/// Fetches the state of the named topics.
pub(super) async fn observe(admin: &Admin, names: &[String]) -> Result<Observed, ClientError> {
    let brokers = admin.describe_cluster().await?.brokers.len();
    let mut observed = Observed { brokers, topics: BTreeMap::new() };
    if names.is_empty() {
        return Ok(observed);
    }
    // Sizes are optional for the comparison.
    let sizes = admin.partition_sizes().await.ok();
    let bytes = |topic: &str, partition: i32| {
        let key = TopicPartition::new(topic.to_owned(), partition);
        sizes.as_ref().and_then(|sizes| sizes.get(&key).copied())
    };
    for topic in admin.describe_topics(names).await? {
        if let Some(partitions) = partitions(&topic, &bytes)? {
            observed
                .topics
                .insert(topic.name, ObservedTopic { partitions, config: BTreeMap::new() });
        }
    }
    let existing: Vec<String> = observed.topics.keys().cloned().collect();
    for (name, configs) in admin.describe_topic_configs(&existing).await? {
        let overrides = configs?.into_iter().filter(ConfigEntry::is_of_topic);
        if let Some(topic) = observed.topics.get_mut(&name) {
            topic.config =
                overrides.map(|entry| (entry.name, entry.value.unwrap_or_default())).collect();
        }
    }
    Ok(observed)
}

/// Returns the partitions, or `None` if the topic does not exist.
fn partitions(
    topic: &TopicDescription,
    bytes: &impl Fn(&str, i32) -> Option<u64>,
) -> Result<Option<Vec<ObservedPartition>>, ClientError> {
    match &topic.error {
        Some(error) if error.code == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => Ok(None),
        Some(error) => Err(error.clone().into()),
        None => {
            let observed = topic.partitions.iter().map(|partition| ObservedPartition {
                replicas: partition.replicas.len(),
                bytes: bytes(&topic.name, partition.id),
            });
            Ok(Some(observed.collect()))
        }
    }
}
