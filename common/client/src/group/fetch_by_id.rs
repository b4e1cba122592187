//! Fetches committed offsets by topic id.
//!
//! Queried by name, a coordinator with stale metadata would return a recreated topic's old offsets.
//! Queried by id, it reports the topic as unknown.

use std::collections::HashSet;

use protocol::messages::offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopics};
use protocol::messages::offset_fetch_response::OffsetFetchResponseGroup;
use protocol::messages::{OffsetFetchRequest, OffsetFetchResponse};
use protocol::{ApiKey, ErrorCode, Str, Uuid};

use super::coordinator::Coordinator;
use super::offsets::{self, Offsets};
use crate::cluster::Retry;
use crate::types::by_topic;
use crate::{ApiError, ClientError, TopicPartition};

/// First version that names topics by their ids.
const FIRST_VERSION_BY_ID: i16 = 10;

#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Committed {
    pub(crate) offsets: Offsets,
    /// The coordinator does not know these topic ids: the topics are deleted, or newer than its
    /// metadata.
    pub(crate) unknown: HashSet<TopicPartition>,
}

/// Fetches committed offsets by topic id, or by name if an id is zero or the coordinator lacks
/// support. Waits for pending transactional commits.
pub(crate) async fn fetch_by_id(
    coordinator: &Coordinator,
    partitions: &[(TopicPartition, Uuid)],
) -> Result<Committed, ClientError> {
    let mut retry = Retry::new(&coordinator.client);
    loop {
        let error = match fetch_once(coordinator, partitions).await {
            Ok(Some(committed)) => return Ok(committed),
            Ok(None) => break,
            Err(error) => error,
        };
        retry.backoff(error).await?;
    }
    let names: Vec<TopicPartition> = partitions.iter().map(|(p, _)| p.clone()).collect();
    let offsets = offsets::fetch(coordinator, Some(&names), true).await?;
    let offsets = offsets
        .into_iter()
        .map(|(id, committed_offset)| {
            (id, (committed_offset.offset, committed_offset.leader_epoch))
        })
        .collect();
    Ok(Committed { offsets, unknown: HashSet::new() })
}

/// Makes one attempt. Returns `None` if topic ids cannot be used.
async fn fetch_once(
    coordinator: &Coordinator,
    partitions: &[(TopicPartition, Uuid)],
) -> Result<Option<Committed>, ClientError> {
    let connection = coordinator.connection().await?;
    let version = connection.version(ApiKey::OffsetFetch).unwrap_or(0);
    if version < FIRST_VERSION_BY_ID || partitions.iter().any(|(_, id)| id.is_zero()) {
        return Ok(None);
    }
    let requested = by_topic(partitions.iter().map(|(p, id)| (*id, p.partition)));
    let topic = |(topic_id, partition_indexes)| OffsetFetchRequestTopics {
        topic_id,
        partition_indexes,
        ..Default::default()
    };
    let group = OffsetFetchRequestGroup {
        group_id: Str::copy(&coordinator.group),
        topics: Some(requested.into_iter().map(topic).collect()),
        ..Default::default()
    };
    let request =
        OffsetFetchRequest { require_stable: true, groups: vec![group], ..Default::default() };
    let response = coordinator.call(&request).await?;
    let code = first_error(&response);
    coordinator.observe_error(code);
    ApiError::check(code)?;
    Ok(Some(read(&response, partitions)))
}

/// Returns the first error code other than an unknown topic, or 0.
fn first_error(response: &OffsetFetchResponse) -> i16 {
    let partitions = |group: &OffsetFetchResponseGroup| {
        let codes = group.topics.iter().flat_map(|t| &t.partitions).map(|p| p.error_code);
        std::iter::once(group.error_code).chain(codes).collect::<Vec<_>>()
    };
    let unknown = i16::from(ErrorCode::UNKNOWN_TOPIC_ID);
    let mut codes = response.groups.iter().flat_map(partitions);
    codes.find(|code| *code != 0 && *code != unknown).unwrap_or(0)
}

fn read(response: &OffsetFetchResponse, requested: &[(TopicPartition, Uuid)]) -> Committed {
    let mut committed = Committed::default();
    for topic in response.groups.iter().flat_map(|group| &group.topics) {
        for result in &topic.partitions {
            let is_requested = |(p, id): &&(TopicPartition, Uuid)| {
                *id == topic.topic_id && p.partition == result.partition_index
            };
            let Some((partition, _)) = requested.iter().find(is_requested) else { continue };
            if result.error_code != 0 {
                committed.unknown.insert(partition.clone());
            } else if result.committed_offset >= 0 {
                let position = (result.committed_offset, result.committed_leader_epoch);
                committed.offsets.insert(partition.clone(), position);
            }
        }
    }
    committed
}

#[cfg(test)]
mod tests {
    use protocol::messages::offset_fetch_response::{
        OffsetFetchResponsePartitions, OffsetFetchResponseTopics,
    };

    use super::*;

    fn response(results: &[(u8, i64, ErrorCode)]) -> OffsetFetchResponse {
        let topic = |(id, committed_offset, error): &(u8, i64, ErrorCode)| {
            let partition = OffsetFetchResponsePartitions {
                committed_offset: *committed_offset,
                committed_leader_epoch: 2,
                error_code: (*error).into(),
                ..Default::default()
            };
            OffsetFetchResponseTopics {
                topic_id: Uuid([*id; 16]),
                partitions: vec![partition],
                ..Default::default()
            }
        };
        let topics = results.iter().map(topic).collect();
        let group = OffsetFetchResponseGroup { topics, ..Default::default() };
        OffsetFetchResponse { groups: vec![group], ..Default::default() }
    }

    #[test]
    fn distinguishes_unknown_topic_from_missing_offsets() {
        let partition = |name: &'static str| TopicPartition::new(name, 0);
        let requested = [("read", 1), ("new", 2), ("deleted", 3)]
            .map(|(name, id)| (partition(name), Uuid([id; 16])));
        let unknown = ErrorCode::UNKNOWN_TOPIC_ID;
        let result =
            response(&[(1, 7, ErrorCode::NONE), (2, -1, ErrorCode::NONE), (3, -1, unknown)]);
        assert_eq!(first_error(&result), 0);
        let committed = Committed {
            offsets: Offsets::from([(partition("read"), (7, 2))]),
            unknown: HashSet::from([partition("deleted")]),
        };
        assert_eq!(read(&result, &requested), committed);
        let unstable = ErrorCode::UNSTABLE_OFFSET_COMMIT;
        let result = response(&[(3, -1, unknown), (1, -1, unstable)]);
        assert_eq!(first_error(&result), i16::from(unstable));
    }
}
