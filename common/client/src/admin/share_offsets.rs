//! The start offsets of share groups.

use std::collections::BTreeMap;

use protocol::messages::alter_share_group_offsets_request::{
    AlterShareGroupOffsetsRequestPartition as AlterPartition,
    AlterShareGroupOffsetsRequestTopic as AlterTopic,
};
use protocol::messages::delete_share_group_offsets_request::DeleteShareGroupOffsetsRequestTopic as DeleteTopic;
use protocol::messages::describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestGroup as RequestGroup;
use protocol::messages::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse, DeleteShareGroupOffsetsRequest,
    DeleteShareGroupOffsetsResponse, DescribeShareGroupOffsetsRequest,
    DescribeShareGroupOffsetsResponse,
};
use protocol::{ErrorCode, Str};

use super::Admin;
use crate::group::coordinator::Coordinator;
use crate::types::by_topic;
use crate::{ApiError, CallError, ClientError, CommittedOffset, TopicPartition};

/// A share group's progress in one partition.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ShareOffset {
    /// Offset of the oldest unfinished record, or `None` if the group has not started yet.
    pub start_offset: Option<i64>,
    /// Leader epoch in which the progress was stored.
    pub leader_epoch: Option<i32>,
    /// Number of unfinished offsets (KIP-1226), if the broker knows it.
    pub lag: Option<i64>,
}

type ShareOffsets = BTreeMap<TopicPartition, ShareOffset>;
type PerTopic = BTreeMap<String, Result<(), ApiError>>;

impl Admin {
    /// Returns a share group's progress in each of its partitions.
    pub async fn share_group_offsets(&self, group: &str) -> Result<ShareOffsets, ClientError> {
        fetch(&Coordinator::new(&self.client, group)).await
    }

    /// Sets the start offsets of a share group that has no members, and creates it if necessary.
    /// Discards the acknowledgements and delivery counts in these partitions.
    ///
    /// # Errors
    /// The first failure. Other partitions may have changed.
    pub async fn alter_share_group_offsets(
        &self,
        group: &str,
        offsets: &[(TopicPartition, i64)],
    ) -> Result<(), ClientError> {
        let topics = by_topic(offsets.iter().map(|(id, offset)| {
            (
                id.topic.clone(),
                AlterPartition { partition_index: id.partition, start_offset: *offset },
            )
        }));
        let topics = topics
            .into_iter()
            .map(|(topic_name, partitions)| AlterTopic { topic_name, partitions })
            .collect();
        let request = AlterShareGroupOffsetsRequest { group_id: Str::copy(group), topics };
        Coordinator::new(&self.client, group).call_with_retries(&request, decode_altered).await
    }

    /// Deletes the progress in `topics` of a share group that has no members.
    pub async fn delete_share_group_offsets(
        &self,
        group: &str,
        topics: &[String],
    ) -> Result<PerTopic, ClientError> {
        let topics =
            topics.iter().map(|name| DeleteTopic { topic_name: Str::copy(name) }).collect();
        let request = DeleteShareGroupOffsetsRequest { group_id: Str::copy(group), topics };
        Coordinator::new(&self.client, group).call_with_retries(&request, decode_deleted).await
    }
}

/// Returns the start offsets in the form of committed offsets. Other types of groups have none.
pub(super) async fn as_committed(
    coordinator: &Coordinator,
) -> Result<BTreeMap<TopicPartition, CommittedOffset>, ClientError> {
    let offsets = match fetch(coordinator).await {
        Err(error) if is_not_a_share_group(&error) => ShareOffsets::new(),
        result => result?,
    };
    let started = offsets.into_iter().filter_map(|(partition, progress)| {
        let offset = progress.start_offset?;
        Some((partition, CommittedOffset { offset, leader_epoch: -1, metadata: Str::EMPTY }))
    });
    Ok(started.collect())
}

fn is_not_a_share_group(error: &ClientError) -> bool {
    let codes = [
        ErrorCode::GROUP_ID_NOT_FOUND,
        ErrorCode::INVALID_GROUP_ID,
        ErrorCode::UNSUPPORTED_VERSION,
    ];
    matches!(error, ClientError::Call(CallError::UnsupportedApi { .. }))
        || error.code().is_some_and(|code| codes.contains(&code))
}

async fn fetch(coordinator: &Coordinator) -> Result<ShareOffsets, ClientError> {
    let groups = vec![RequestGroup { group_id: Str::copy(&coordinator.group), topics: None }];
    coordinator.call_with_retries(&DescribeShareGroupOffsetsRequest { groups }, decode).await
}

fn decode(response: DescribeShareGroupOffsetsResponse) -> Result<ShareOffsets, ClientError> {
    let group = response.groups.first().ok_or(ClientError::Incomplete("the group"))?;
    ApiError::check_with(group.error_code, group.error_message.as_ref())?;
    let mut offsets = ShareOffsets::new();
    for topic in &group.topics {
        let name = Str::copy(&topic.topic_name);
        for partition in &topic.partitions {
            ApiError::check_topic(partition.error_code, &name)?;
            let id = TopicPartition::new(name.clone(), partition.partition_index);
            let progress = offsets.entry(id).or_default();
            if partition.start_offset >= 0 {
                progress.start_offset = Some(partition.start_offset);
                progress.leader_epoch = Some(partition.leader_epoch).filter(|epoch| *epoch >= 0);
                progress.lag = Some(partition.lag).filter(|lag| *lag >= 0);
            }
        }
    }
    Ok(offsets)
}

fn decode_altered(response: AlterShareGroupOffsetsResponse) -> Result<(), ClientError> {
    ApiError::check_with(response.error_code, response.error_message.as_ref())?;
    for topic in &response.responses {
        for partition in &topic.partitions {
            ApiError::check_topic(partition.error_code, &topic.topic_name)?;
        }
    }
    Ok(())
}

fn decode_deleted(response: DeleteShareGroupOffsetsResponse) -> Result<PerTopic, ClientError> {
    ApiError::check_with(response.error_code, response.error_message.as_ref())?;
    let results = response.responses.iter().map(|topic| {
        let result = ApiError::check_with(topic.error_code, topic.error_message.as_ref());
        (topic.topic_name.to_string(), result)
    });
    Ok(results.collect())
}
