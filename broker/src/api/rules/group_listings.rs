//! Requests that list, describe and delete groups.

use protocol::latest::messages::delete_groups_response::DeletableGroupResult;
use protocol::latest::messages::*;
use protocol::{ErrorCode, Str};
use security::acl::Operation::{Delete, Describe};
use security::acl::ResourceType::{Group, Topic};

use super::groups::unless_disabled;
use super::{Access, Decision};

/// Why a group is not described to a client that may describe the group itself.
const HAS_HIDDEN_TOPICS: &str = "The group uses topics that the client may not describe.";

pub(crate) fn list(access: &Access<'_>, _: &mut ListGroupsRequest) -> Decision<ListGroupsResponse> {
    if access.allows_on_cluster(Describe) {
        return Decision::Allow;
    }
    Decision::amend(|access, response: &mut ListGroupsResponse| {
        response.groups.retain(|group| access.allows(Describe, Group, &group.group_id));
    })
}

pub(crate) fn describe(
    access: &Access<'_>,
    request: &mut DescribeGroupsRequest,
) -> Decision<DescribeGroupsResponse> {
    use describe_groups_response::DescribedGroup;
    let with_operations = request.include_authorized_operations;
    let decision = Decision::for_each_item(
        &mut request.groups,
        |response: &mut DescribeGroupsResponse| &mut response.groups,
        |id| {
            let error_code = access.require(Describe, Group, id).err()?.0;
            Some(DescribedGroup { group_id: id.clone(), error_code, ..Default::default() })
        },
    );
    decision.filtered(move |access, response| {
        for group in
            response.groups.iter_mut().filter(|item| with_operations && item.error_code == 0)
        {
            group.authorized_operations = access.operations(Group, &group.group_id);
        }
    })
}

/// The rule for groups of a protocol that shows their topics.
macro_rules! describe_with_topics {
    ($rule:ident, $request:ident -> $response:ident, $results:ident, $serves:ident, $topics:ident) => {
        pub(crate) fn $rule(access: &Access<'_>, request: &mut $request) -> Decision<$response> {
            let with_operations = request.include_authorized_operations;
            let denied_group = |id: &Str, error: ErrorCode| $results::DescribedGroup {
                group_id: id.clone(),
                error_code: error.0,
                ..Default::default()
            };
            let decision = Decision::for_each_item(
                &mut request.group_ids,
                |item: &mut $response| &mut item.groups,
                |id| {
                    let error = access.require(Describe, Group, id).err()?;
                    Some(denied_group(id, unless_disabled(access.broker.groups.$serves(), error)))
                },
            );
            decision.filtered(move |access, response| {
                for group in response.groups.iter_mut().filter(|group| group.error_code == 0) {
                    let authorized =
                        $topics(group).try_for_each(|name| access.require(Describe, Topic, name));
                    if let Err(error) = authorized {
                        *group = denied_group(&group.group_id, error);
                        group.error_message = Some(HAS_HIDDEN_TOPICS.into());
                    } else if with_operations {
                        group.authorized_operations = access.operations(Group, &group.group_id);
                    }
                }
            })
        }
    };
}

describe_with_topics!(
    describe_consumers, ConsumerGroupDescribeRequest -> ConsumerGroupDescribeResponse, consumer_group_describe_response,
    serves_consumer_groups, assigned_topics
);
describe_with_topics!(
    describe_streams, StreamsGroupDescribeRequest -> StreamsGroupDescribeResponse, streams_group_describe_response,
    serves_streams_groups, topics_of_topology
);
describe_with_topics!(
    describe_shares, ShareGroupDescribeRequest -> ShareGroupDescribeResponse, share_group_describe_response,
    serves_share_groups, shared_topics
);

fn shared_topics(
    group: &share_group_describe_response::DescribedGroup,
) -> impl Iterator<Item = &Str> {
    let topics = group.members.iter().flat_map(|member| &member.assignment.topic_partitions);
    topics.map(|topic| &topic.topic_name)
}

fn assigned_topics(
    group: &consumer_group_describe_response::DescribedGroup,
) -> impl Iterator<Item = &Str> {
    let assignments =
        group.members.iter().flat_map(|item| [&item.assignment, &item.target_assignment]);
    assignments.flat_map(|item| &item.topic_partitions).map(|topic| &topic.topic_name)
}

fn topics_of_topology(
    group: &streams_group_describe_response::DescribedGroup,
) -> impl Iterator<Item = &Str> {
    group.topology.iter().flat_map(|item| item.subtopologies.iter().flatten()).flat_map(|item| {
        let internal = item.repartition_source_topics.iter().chain(&item.state_changelog_topics);
        let named = item.source_topics.iter().chain(&item.repartition_sink_topics);
        named.chain(internal.map(|topic| &topic.name))
    })
}

pub(crate) fn delete(
    access: &Access<'_>,
    request: &mut DeleteGroupsRequest,
) -> Decision<DeleteGroupsResponse> {
    Decision::for_each_item(
        &mut request.groups_names,
        |response: &mut DeleteGroupsResponse| &mut response.results,
        |id| {
            let error_code = access.require(Delete, Group, id).err()?.0;
            Some(DeletableGroupResult { group_id: id.clone(), error_code, error_message: None })
        },
    )
}
