//! Partition and offset lookups that several commands share.

use std::collections::BTreeMap;

use anyhow::Context;
use client::{Admin, ClientError, OffsetSpec, PartitionInfo, TopicPartition};

pub(crate) type Offsets = BTreeMap<TopicPartition, i64>;

/// Returns all partitions of `topics`.
///
/// # Errors
/// If a topic is missing or cannot be described.
pub(crate) async fn partitions(
    admin: &Admin,
    topics: &[String],
) -> anyhow::Result<BTreeMap<TopicPartition, PartitionInfo>> {
    let mut topics = topics.to_vec();
    topics.sort();
    topics.dedup();
    let mut partitions = BTreeMap::new();
    for topic in admin.describe_topics(&topics).await? {
        if let Some(error) = topic.error {
            return Err(error).with_context(|| format!("cannot read topic '{}'", topic.name));
        }
        for partition in topic.partitions {
            partitions.insert(TopicPartition::new(&topic.name, partition.id), partition);
        }
    }
    Ok(partitions)
}

/// Looks up the same kind of offset in each partition.
///
/// # Errors
/// If any lookup fails.
pub(crate) async fn list(
    admin: &Admin,
    partitions: impl IntoIterator<Item = &TopicPartition>,
    spec: OffsetSpec,
) -> Result<Offsets, ClientError> {
    let specs: Vec<_> = partitions.into_iter().map(|id| (id.clone(), spec)).collect();
    let listed = admin.list_offsets(&specs).await;
    listed.into_iter().map(|(id, listed)| Ok((id, listed?.offset))).collect()
}

/// As [`list`], but omits partitions that have no leader instead of waiting for one.
///
/// # Errors
/// If a topic cannot be described or a lookup fails.
pub(crate) async fn list_online(
    admin: &Admin,
    requested: &[TopicPartition],
    spec: OffsetSpec,
) -> anyhow::Result<Offsets> {
    let topics: Vec<_> = requested.iter().map(|id| id.topic.to_string()).collect();
    let metadata = partitions(admin, &topics).await?;
    let mut online = requested.to_vec();
    online.retain(|id| metadata.get(id).is_some_and(|info| info.leader >= 0));
    Ok(list(admin, &online, spec).await?)
}

/// Formats an offset or a lag for a table, or `-` if it is unknown.
pub(crate) fn cell(offset: Option<i64>) -> String {
    offset.map_or_else(|| "-".to_owned(), |offset| offset.to_string())
}
