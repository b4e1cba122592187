//! A round's requests to the two clusters.

use std::collections::BTreeMap;

use client::{Admin, ClientError, OffsetSpec, TopicPartition};
use protocol::ErrorCode;

use super::translation::{Topics, Translation};
use crate::flow::Flow;
use crate::offsets::{SyncLog, is_other_topic};

pub(super) type Offsets = BTreeMap<TopicPartition, i64>;

pub(crate) async fn offsets(admin: &Admin, group: &str) -> Result<Offsets, ClientError> {
    match admin.committed_offsets(group).await {
        Err(error) if error.code() == Some(ErrorCode::GROUP_ID_NOT_FOUND) => Ok(BTreeMap::new()),
        result => result,
    }
}

pub(super) async fn topics(admin: &Admin) -> Result<Topics, ClientError> {
    Ok(admin.list_topics().await?.into_iter().map(|topic| (topic.name, topic.topic_id)).collect())
}

/// The copies that still have records of other producers, and the offsets before which those are.
pub(super) async fn foreign_record_ends(
    target: &Admin,
    topics: &Topics,
    flow: &Flow,
    log: &SyncLog,
) -> Offsets {
    let mut ends = Offsets::new();
    for (original, mark) in &log.marks {
        let copy = flow.target_name(&original.topic);
        if topics.get(&copy).is_some_and(|id| !is_other_topic(*id, mark.target_topic_id)) {
            ends.insert(TopicPartition::new(copy, original.partition), mark.end);
        }
    }
    let desired = Vec::from_iter(ends.keys().map(|copy| (copy.clone(), OffsetSpec::Earliest)));
    for (copy, start) in target.list_offsets(&desired).await {
        if start.is_ok_and(|start| ends.get(&copy) <= Some(&start.offset)) {
            ends.remove(&copy);
        }
    }
    ends
}

/// Moves the group forward from its `current` offsets, never back. False when it has members on the
/// target.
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
