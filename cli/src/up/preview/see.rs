//! Queries cluster state over the Kafka protocol.

use std::collections::BTreeMap;

use client::{Admin, ClientError, ConfigEntry, TopicDescription, TopicPartition};
use protocol::ErrorCode;

#[derive(Debug, Default)]
pub(super) struct Seen {
    /// Number of live brokers.
    pub(super) brokers: usize,
    /// The requested topics that exist, by Kafka name.
    pub(super) topics: BTreeMap<String, SeenTopic>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct SeenTopic {
    pub(super) partitions: Vec<SeenPartition>,
    /// Topic-level overrides.
    pub(super) config: BTreeMap<String, String>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct SeenPartition {
    pub(super) replicas: usize,
    /// `None` if the size is unknown.
    pub(super) bytes: Option<u64>,
}

/// Fetches the state of the named topics.
pub(super) async fn see(admin: &Admin, names: &[String]) -> Result<Seen, ClientError> {
    let brokers = admin.describe_cluster().await?.brokers.len();
    let mut seen = Seen { brokers, topics: BTreeMap::new() };
    if names.is_empty() {
        return Ok(seen);
    }
    // Sizes are optional for the comparison.
    let sizes = admin.partition_sizes().await.ok();
    let bytes = |topic: &str, partition: i32| {
        let key = TopicPartition::new(topic.to_owned(), partition);
        sizes.as_ref().and_then(|sizes| sizes.get(&key).copied())
    };
    for topic in admin.describe_topics(names).await? {
        if let Some(partitions) = partitions(&topic, &bytes)? {
            seen.topics.insert(topic.name, SeenTopic { partitions, config: BTreeMap::new() });
        }
    }
    let there: Vec<String> = seen.topics.keys().cloned().collect();
    for (name, configs) in admin.describe_topic_configs(&there).await? {
        let own = configs?.into_iter().filter(ConfigEntry::is_of_topic);
        if let Some(topic) = seen.topics.get_mut(&name) {
            topic.config = own.map(|entry| (entry.name, entry.value.unwrap_or_default())).collect();
        }
    }
    Ok(seen)
}

/// Returns the partitions, or `None` if the topic does not exist.
fn partitions(
    topic: &TopicDescription,
    bytes: &impl Fn(&str, i32) -> Option<u64>,
) -> Result<Option<Vec<SeenPartition>>, ClientError> {
    match &topic.error {
        Some(error) if error.code == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => Ok(None),
        Some(error) => Err(error.clone().into()),
        None => {
            let seen = topic.partitions.iter().map(|partition| SeenPartition {
                replicas: partition.replicas.len(),
                bytes: bytes(&topic.name, partition.id),
            });
            Ok(Some(seen.collect()))
        }
    }
}
