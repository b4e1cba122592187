//! What the topics that a session writes take: how large records may be (`max.message.bytes`), and how far in the future or
//! the past (`message.timestamp.after.max.ms`, `message.timestamp.before.max.ms`).

use client::{Admin, ClientError, ConfigOp, TopicConfigs};

const MAX_MESSAGE_BYTES: &str = "max.message.bytes";
const MAX_TIMESTAMP_DIFFERENCES: [&str; 2] =
    ["message.timestamp.after.max.ms", "message.timestamp.before.max.ms"];
/// Room in an internal topic's batch beside the record: headers, which hold the positions of a commit.
const ROOM_FOR_HEADERS: usize = 1024 * 1024;

/// The config of internal topics that lets them take records of `max_record_bytes`.
pub(super) fn internal(max_record_bytes: usize) -> (&'static str, String) {
    (MAX_MESSAGE_BYTES, (max_record_bytes + ROOM_FOR_HEADERS).to_string())
}

/// Raises the limits of internal topics: those that were made for smaller records, and those of timestamps, since what an
/// input topic has taken must not be refused later. Brokers before Kafka 3.6 do not know the latter, and have no limit.
pub(super) async fn raise(
    admin: &Admin,
    internal_topics: &[String],
    max_record_bytes: usize,
) -> Result<(), ClientError> {
    if internal_topics.is_empty() {
        return Ok(());
    }
    let any_time = MAX_TIMESTAMP_DIFFERENCES.map(|key| (key, i64::MAX.to_string()));
    let wanted: Vec<_> = any_time.into_iter().chain([internal(max_record_bytes)]).collect();
    for (topic, configs) in admin.describe_topic_configs(internal_topics).await? {
        let Ok(configs) = configs else { continue };
        let low = wanted.iter().filter(|(key, wanted)| {
            limit(&configs, key).is_some_and(|limit| wanted.parse().is_ok_and(|w: u64| limit < w))
        });
        let changes: Vec<_> =
            low.map(|(key, wanted)| ((*key).to_owned(), ConfigOp::Set(wanted.clone()))).collect();
        if changes.is_empty() {
            continue;
        }
        tracing::info!(topic, ?changes, "raising the limits of an internal topic");
        // Somebody else may have to do it; other records work all the same.
        if let Err(error) = admin.alter_topic_configs(&topic, changes).await {
            tracing::warn!(topic, %error, "cannot raise the topic's limits: some records will be rejected");
        }
    }
    Ok(())
}

/// How long each of `topics` keeps a tombstone; `None` where it does not say.
pub(super) async fn delete_retentions_ms(
    admin: &Admin,
    topics: &[String],
) -> Result<Vec<Option<u64>>, ClientError> {
    let described = admin.describe_topic_configs(topics).await?;
    Ok(described.into_iter().map(|(_, c)| limit(&c.ok()?, "delete.retention.ms")).collect())
}

fn limit(configs: &TopicConfigs, key: &str) -> Option<u64> {
    configs.iter().find(|entry| entry.name == key)?.value.as_ref()?.parse().ok()
}

/// The longest batch, before compression, that all of `topics` take whatever is in it.
pub(super) async fn smallest_batch(admin: &Admin, topics: &[String]) -> Result<usize, ClientError> {
    if topics.is_empty() {
        return Ok(usize::MAX);
    }
    let described = admin.describe_topic_configs(topics).await?;
    let limits = described.into_iter().filter_map(|(_, c)| limit(&c.ok()?, MAX_MESSAGE_BYTES));
    let smallest = limits.min().and_then(|limit| usize::try_from(limit).ok());
    // What cannot be compressed grows a little.
    Ok(smallest.map_or(usize::MAX, |limit| limit - limit / 64))
}
