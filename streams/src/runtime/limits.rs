//! Topic limits on record size, timestamps and tombstone retention.

use crate::platform::Admin;
use client::{ClientError, ConfigOp, TopicConfigs, TopicPartition};
use std::collections::{BTreeMap, BTreeSet};

pub(super) const CLEANUP_POLICY: &str = "cleanup.policy";
/// A running reader tolerates a delay this long, however short the tombstone retention is.
pub(super) const MIN_OUTAGE_MS: i64 = 2_000;
/// Kafka's default of `delete.retention.ms`, for a topic that cannot be described.
const DEFAULT_DELETE_RETENTION_MS: i64 = 86_400_000;
const MAX_MESSAGE_BYTES: &str = "max.message.bytes";
const MAX_TIMESTAMP_DIFFERENCES: [&str; 2] =
    ["message.timestamp.after.max.ms", "message.timestamp.before.max.ms"];
/// Allowance in an internal topic's batch for headers, which hold commit positions.
const HEADER_ALLOWANCE_BYTES: usize = 1024 * 1024;

/// Returns the internal topic config that allows records of `max_record_bytes`.
pub(super) fn internal(max_record_bytes: usize) -> (&'static str, String) {
    (MAX_MESSAGE_BYTES, (max_record_bytes + HEADER_ALLOWANCE_BYTES).to_string())
}

/// Raises the size and timestamp limits of internal topics, which must accept anything that an
/// input topic did. Brokers before Kafka 3.6 lack these timestamp configs and have no limit.
pub(super) async fn raise(
    admin: &Admin,
    internal_topics: &[String],
    max_record_bytes: usize,
) -> Result<(), ClientError> {
    if internal_topics.is_empty() {
        return Ok(());
    }
    let timestamp_limits = MAX_TIMESTAMP_DIFFERENCES.map(|key| (key, i64::MAX.to_string()));
    let desired: Vec<_> =
        timestamp_limits.into_iter().chain([internal(max_record_bytes)]).collect();
    for (topic, configs) in admin.describe_topic_configs(internal_topics).await? {
        let Ok(configs) = configs else { continue };
        let low = desired.iter().filter(|(key, desired)| {
            limit(&configs, key).is_some_and(|limit| desired.parse().is_ok_and(|w: u64| limit < w))
        });
        let changes: Vec<_> =
            low.map(|(key, desired)| ((*key).to_owned(), ConfigOp::Set(desired.clone()))).collect();
        if changes.is_empty() {
            continue;
        }
        tracing::info!(topic, ?changes, "raising the limits of an internal topic");
        // An administrator may have to raise the limits. Records within them still work.
        if let Err(error) = admin.alter_topic_configs(&topic, changes).await {
            tracing::warn!(topic, %error, "cannot raise the topic's limits: some records will be rejected");
        }
    }
    Ok(())
}

/// The time for which each topic retains tombstones.
#[derive(Debug, Default)]
pub(super) struct TombstoneRetentions(BTreeMap<String, i64>);

impl TombstoneRetentions {
    pub(super) fn shortest_ms<'a>(&self, ids: impl IntoIterator<Item = &'a TopicPartition>) -> i64 {
        let retentions = ids.into_iter().map(|id| self.0.get(id.topic.as_str()).copied());
        retentions.map(|ms| ms.unwrap_or(DEFAULT_DELETE_RETENTION_MS)).min().unwrap_or(i64::MAX)
    }
}

pub(super) async fn tombstone_retentions(
    admin: &Admin,
    ids: impl Iterator<Item = &TopicPartition>,
) -> Result<TombstoneRetentions, ClientError> {
    let topics: BTreeSet<String> = ids.map(|id| id.topic.to_string()).collect();
    if topics.is_empty() {
        return Ok(TombstoneRetentions::default());
    }
    let retention_ms = |configs: TopicConfigs| match value(&configs, CLEANUP_POLICY)? {
        policy if policy.contains("compact") => {
            value(&configs, "delete.retention.ms")?.parse().ok()
        }
        _ => Some(i64::MAX),
    };
    let described = admin.describe_topic_configs(&Vec::from_iter(topics)).await?.into_iter();
    let retentions =
        described.filter_map(|(topic, configs)| Some((topic, retention_ms(configs.ok()?)?)));
    Ok(TombstoneRetentions(retentions.collect()))
}

pub(super) fn value<'a>(configs: &'a TopicConfigs, key: &str) -> Option<&'a str> {
    configs.iter().find(|entry| entry.name == key)?.value.as_deref()
}

fn limit(configs: &TopicConfigs, key: &str) -> Option<u64> {
    value(configs, key)?.parse().ok()
}

/// Returns the largest uncompressed batch that all `topics` accept regardless of content.
pub(super) async fn smallest_batch(admin: &Admin, topics: &[String]) -> Result<usize, ClientError> {
    if topics.is_empty() {
        return Ok(usize::MAX);
    }
    let described = admin.describe_topic_configs(topics).await?;
    let limits = described.into_iter().filter_map(|(_, c)| limit(&c.ok()?, MAX_MESSAGE_BYTES));
    let smallest = limits.min().and_then(|limit| usize::try_from(limit).ok());
    // Incompressible data grows slightly.
    Ok(smallest.map_or(usize::MAX, |limit| limit - limit / 64))
}
