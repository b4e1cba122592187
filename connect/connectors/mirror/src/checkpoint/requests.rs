//! A round's requests to the two clusters.

use std::collections::BTreeMap;

use client::{Admin, ClientError, OffsetSpec, TopicPartition};
use protocol::ErrorCode;

use super::translation::{Topics, Translation};
use crate::flow::Flow;
use crate::offsets::{SyncLog, is_other_topic};

pub(super) type Offsets = BTreeMap<TopicPartition, i64>;

pub(crate) async fn committed_offsets(admin: &Admin, group: &str) -> Result<Offsets, ClientError> {
    match admin.committed_offsets(group).await {
        Err(error) if error.code() == Some(ErrorCode::GROUP_ID_NOT_FOUND) => Ok(BTreeMap::new()),
        result => result,
    }
}

pub(super) async fn topic_ids(admin: &Admin) -> Result<Topics, ClientError> {
    Ok(admin.list_topics().await?.into_iter().map(|topic| (topic.name, topic.topic_id)).collect())
}

/// Returns the target partitions that still hold records from other producers, each with the offset
/// before which those records lie.
pub(super) async fn foreign_record_ends(
    target: &Admin,
    topics: &Topics,
    flow: &Flow,
    log: &SyncLog,
) -> Offsets {
    let mut ends = Offsets::new();
    for (source_partition, marker) in &log.markers {
        let topic = flow.target_name(&source_partition.topic);
        if topics.get(&topic).is_some_and(|id| !is_other_topic(*id, marker.target_topic_id)) {
            ends.insert(TopicPartition::new(topic, source_partition.partition), marker.end);
        }
    }
    let queries =
        Vec::from_iter(ends.keys().map(|partition| (partition.clone(), OffsetSpec::Earliest)));
    for (partition, start) in target.list_offsets(&queries).await {
        if start.is_ok_and(|start| ends.get(&partition) <= Some(&start.offset)) {
            ends.remove(&partition);
        }
    }
    ends
}

/// Commits the translated offsets that are ahead of the group's `current` offsets. Returns `false`
/// if the commit is rejected because the group has members on the target.
pub(super) async fn commit(
    target: &Admin,
    group: &str,
    translation: &Translation,
    current: &Offsets,
) -> Result<bool, ClientError> {
    let positions = translation
        .positions
        .iter()
        .map(|(partition, position)| (partition.clone(), position.target_offset));
    let advanced: Vec<_> =
        positions.filter(|(partition, offset)| current.get(partition) < Some(offset)).collect();
    if advanced.is_empty() {
        return Ok(true);
    }
    // The coordinator rejects this commit if the group has members, so there is no race.
    match target.alter_offsets(group, &advanced).await {
        Err(error) if error.code() == Some(ErrorCode::UNKNOWN_MEMBER_ID) => Ok(false),
        result => result.map(|()| true),
    }
}
