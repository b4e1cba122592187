//! Describes KIP-1071 streams groups in the same form as classic groups.

use protocol::messages::StreamsGroupDescribeRequest;
use protocol::messages::streams_group_describe_response::{Member, Subtopology};
use protocol::{ApiKey, Str};

use super::{Admin, GroupDescription, GroupMemberDescription};
use crate::consumer::encode_assignment;
use crate::group::coordinator::Coordinator;
use crate::group::heartbeats::streams;
use crate::{ApiError, CallError, ClientError, TopicPartition};

impl Admin {
    /// Removes a member from a streams group, without retrying. Its tasks must have stopped.
    pub async fn remove_streams_member(
        &self,
        group: &str,
        member_id: Str,
    ) -> Result<(), ClientError> {
        streams::remove(&Coordinator::new(&self.client, group), member_id).await
    }
}

/// Describes the group, if the coordinator supports streams groups.
pub(super) async fn describe(
    coordinator: &Coordinator,
) -> Result<Option<GroupDescription>, ClientError> {
    if coordinator.connection().await?.version(ApiKey::StreamsGroupDescribe).is_none() {
        return Ok(None);
    }
    let request = StreamsGroupDescribeRequest {
        group_ids: vec![Str::copy(&coordinator.group)],
        ..Default::default()
    };
    let response = coordinator.call(&request).await?;
    let group = response.groups.into_iter().next().ok_or(ClientError::Incomplete("the group"))?;
    coordinator.observe_error(group.error_code);
    ApiError::check_with(group.error_code, group.error_message.as_ref())?;
    let subtopologies =
        group.topology.and_then(|topology| topology.subtopologies).unwrap_or_default();
    let members = group.members.into_iter().map(|described| member(described, &subtopologies));
    Ok(Some(GroupDescription {
        group_id: group.group_id.to_string(),
        state: group.group_state.to_string(),
        protocol_type: "streams".to_owned(),
        protocol: String::new(),
        members: members.collect::<Result<_, _>>()?,
    }))
}

fn member(
    member: Member,
    subtopologies: &[Subtopology],
) -> Result<GroupMemberDescription, ClientError> {
    let mut partitions = Vec::new();
    for tasks in &member.assignment.active_tasks {
        for subtopology in subtopologies
            .iter()
            .filter(|subtopology| subtopology.subtopology_id == tasks.subtopology_id)
        {
            let repartitioned =
                subtopology.repartition_source_topics.iter().map(|topic| &topic.name);
            for topic in subtopology.source_topics.iter().chain(repartitioned) {
                let numbers = tasks.partitions.iter();
                partitions.extend(numbers.map(|n| TopicPartition::new(topic.clone(), *n)));
            }
        }
    }
    Ok(GroupMemberDescription {
        member_id: member.member_id.to_string(),
        instance_id: member.instance_id.map(|id| id.to_string()),
        client_id: member.client_id.to_string(),
        client_host: member.client_host.to_string(),
        assignment: encode_assignment(partitions).map_err(CallError::Encode)?,
    })
}
