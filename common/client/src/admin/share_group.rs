//! Describes KIP-932 share groups, in detail or in the same form as classic groups.

use protocol::messages::share_group_describe_response::{DescribedGroup, Member};
use protocol::messages::{ShareGroupDescribeRequest, ShareGroupDescribeResponse};
use protocol::{ApiKey, Str};

use super::{Admin, GroupDescription, GroupMemberDescription};
use crate::consumer::encode_assignment;
use crate::group::coordinator::Coordinator;
use crate::{ApiError, CallError, ClientError, TopicPartition};

impl Admin {
    /// Describes a share group. Fails with `GROUP_ID_NOT_FOUND` for a group of another type.
    pub async fn describe_share_group(&self, group: &str) -> Result<DescribedGroup, ClientError> {
        details(&Coordinator::new(&self.client, group)).await
    }
}

async fn details(coordinator: &Coordinator) -> Result<DescribedGroup, ClientError> {
    let group_ids = vec![Str::copy(&coordinator.group)];
    let request = ShareGroupDescribeRequest { group_ids, ..Default::default() };
    coordinator.call_with_retries(&request, decode).await
}

fn decode(mut response: ShareGroupDescribeResponse) -> Result<DescribedGroup, ClientError> {
    let group = response.groups.pop().ok_or(ClientError::Incomplete("the group"))?;
    ApiError::check_with(group.error_code, group.error_message.as_ref())?;
    Ok(group)
}

/// Describes the group, if the coordinator supports share groups.
pub(super) async fn describe(
    coordinator: &Coordinator,
) -> Result<Option<GroupDescription>, ClientError> {
    if coordinator.connection().await?.version(ApiKey::ShareGroupDescribe).is_none() {
        return Ok(None);
    }
    let group = Box::pin(details(coordinator)).await?;
    Ok(Some(GroupDescription {
        group_id: group.group_id.to_string(),
        state: group.group_state.to_string(),
        protocol_type: "share".to_owned(),
        protocol: group.assignor_name.to_string(),
        members: group.members.into_iter().map(member).collect::<Result<_, _>>()?,
    }))
}

fn member(member: Member) -> Result<GroupMemberDescription, ClientError> {
    let partitions = member.assignment.topic_partitions.iter().flat_map(|topic| {
        topic.partitions.iter().map(|index| TopicPartition::new(topic.topic_name.clone(), *index))
    });
    Ok(GroupMemberDescription {
        member_id: member.member_id.to_string(),
        instance_id: None,
        client_id: member.client_id.to_string(),
        client_host: member.client_host.to_string(),
        assignment: encode_assignment(partitions.collect()).map_err(CallError::Encode)?,
    })
}
