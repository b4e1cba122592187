//! Checks that the topics of an earlier restore still exist.
//!
//! A restore does not record the ids of its topics. A topic that was recreated is therefore not
//! detected once it has both records and a later leader epoch.

use anyhow::Context;
use archive_api::RestoreRequest;
use client::{Admin, OffsetSpec, TopicPartition};
use protocol::ErrorCode;

use crate::offsets;

/// Describes how the topics have been lost since a restore of `request` copied `copied_bytes`.
///
/// # Errors
/// If the topics or their offsets cannot be read.
pub(super) async fn find_loss(
    admin: &Admin,
    request: &RestoreRequest,
    copied_bytes: u64,
) -> anyhow::Result<Option<String>> {
    let names = request.topics.iter().map(|topic| topic.new_name.as_ref().unwrap_or(&topic.name));
    let names: Vec<String> = names.cloned().collect();
    let mut partitions = Vec::new();
    for topic in admin.describe_topics(&names).await? {
        let name = &topic.name;
        if let Some(error) = topic.error {
            if error.code == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION {
                return Ok(Some(format!("topic '{name}' has been deleted")));
            }
            return Err(error).with_context(|| format!("cannot describe topic '{name}'"));
        }
        // A restored partition starts above the archived leader epoch, and a new one at 0.
        if topic.partitions.first().is_some_and(|partition| partition.leader_epoch == 0) {
            return Ok(Some(format!("topic '{name}' has been recreated")));
        }
        partitions.extend(topic.partitions.iter().map(|it| TopicPartition::new(name, it.id)));
    }
    let ends = offsets::list(admin, &partitions, OffsetSpec::Latest).await?;
    let is_emptied = copied_bytes > 0 && ends.values().all(|end| *end == 0);
    Ok(is_emptied.then(|| "its topics have been recreated".to_owned()))
}
