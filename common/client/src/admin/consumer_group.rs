//! Describes KIP-848 consumer groups, in detail or in the same form as classic groups.

use protocol::messages::ConsumerGroupDescribeRequest;
use protocol::messages::consumer_group_describe_response::{DescribedGroup, Member};
use protocol::{ApiKey, Str};

use super::groups::PerGroup;
use super::{Admin, GroupDescription, GroupMemberDescription};
use crate::consumer::encode_assignment;
use crate::group::coordinator::Coordinator;
use crate::{ApiError, CallError, ClientError, TopicPartition};

impl Admin {
    /// Describes KIP-848 groups with one request, including their epochs and target assignments.
    /// Does not follow a coordinator that has moved.
    pub async fn describe_consumer_groups_at(
        &self,
        coordinator: i32,
        groups: &[&str],
    ) -> Result<PerGroup<DescribedGroup>, ClientError> {
        let response = self.request(Some(coordinator), &request(groups)).await?;
        let results = response.groups.into_iter().map(|group| {
            let result = ApiError::check_with(group.error_code, group.error_message.as_ref());
            (group.group_id.to_string(), result.map(|()| group))
        });
        Ok(results.collect())
    }
}

fn request(groups: &[&str]) -> ConsumerGroupDescribeRequest {
    let group_ids = groups.iter().copied().map(Str::copy).collect();
    ConsumerGroupDescribeRequest { group_ids, ..Default::default() }
}

/// Describes the group, if the coordinator supports consumer groups.
pub(super) async fn describe(
    coordinator: &Coordinator,
) -> Result<Option<GroupDescription>, ClientError> {
    if coordinator.connection().await?.version(ApiKey::ConsumerGroupDescribe).is_none() {
        return Ok(None);
    }
    let response = coordinator.call(&request(&[&coordinator.group])).await?;
    let group = response.groups.into_iter().next().ok_or(ClientError::Incomplete("the group"))?;
    coordinator.observe_error(group.error_code);
    ApiError::check_with(group.error_code, group.error_message.as_ref())?;
    decode_group(group).map(Some)
}

fn decode_group(group: DescribedGroup) -> Result<GroupDescription, ClientError> {
    Ok(GroupDescription {
        group_id: group.group_id.to_string(),
        state: group.group_state.to_string(),
        protocol_type: "consumer".to_owned(),
        protocol: group.assignor_name.to_string(),
        members: group.members.into_iter().map(member).collect::<Result<_, _>>()?,
    })
}

fn member(member: Member) -> Result<GroupMemberDescription, ClientError> {
    let topics = member.assignment.topic_partitions.into_iter();
    let partitions = topics.flat_map(|topic| {
        let name = topic.topic_name;
        topic.partitions.into_iter().map(move |p| TopicPartition::new(name.clone(), p))
    });
    Ok(GroupMemberDescription {
        member_id: member.member_id.to_string(),
        instance_id: member.instance_id.map(|id| id.to_string()),
        client_id: member.client_id.to_string(),
        client_host: member.client_host.to_string(),
        assignment: encode_assignment(partitions.collect()).map_err(CallError::Encode)?,
    })
}
