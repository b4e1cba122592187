//! Requests that describe, reset and delete the offsets of share groups.

use std::collections::BTreeMap;

use protocol::messages::describe_share_group_offsets_response::DescribeShareGroupOffsetsResponseTopic as DescribedTopic;
use protocol::messages::*;
use protocol::{ErrorCode, Uuid};
use security::acl::Operation::{self, Delete, Describe, Read};
use security::acl::ResourceType::{Group, Topic};

use super::decision::take_denied_results;
use super::groups::{require_member, unless_disabled};
use super::{Access, Decision, message};
use crate::api::alter_share_group_offsets::topic_response;
use crate::api::delete_share_group_offsets::failed_topic;
use crate::api::describe_share_group_offsets::{failed_group, without_offset};

/// Returns the error for a client that lacks the permission on the group.
fn group_denial(access: &Access<'_>, operation: Operation, group_id: &str) -> Option<ErrorCode> {
    let error = access.require(operation, Group, group_id).err()?;
    Some(unless_disabled(access.broker.groups.serves_share_groups(), error))
}

/// A denied topic gets an error if the request names it, and is omitted otherwise.
pub(crate) fn describe(
    access: &Access<'_>,
    request: &mut DescribeShareGroupOffsetsRequest,
) -> Decision<DescribeShareGroupOffsetsResponse> {
    let decision = Decision::for_each_item(
        &mut request.groups,
        |response: &mut DescribeShareGroupOffsetsResponse| &mut response.groups,
        |group| {
            let error = group_denial(access, Describe, &group.group_id)?;
            Some(failed_group(group.group_id.clone(), error.into()))
        },
    );
    let mut denied_topics = BTreeMap::new();
    for group in &mut request.groups {
        let Some(topics) = &mut group.topics else { continue };
        let denied = take_denied_results(topics, |topic| {
            let error = access.require(Describe, Topic, &topic.topic_name).err()?;
            let partitions =
                topic.partitions.iter().map(|index| without_offset(*index, Some(error)));
            Some(DescribedTopic {
                topic_name: topic.topic_name.clone(),
                topic_id: Uuid::ZERO,
                partitions: partitions.collect(),
            })
        });
        denied_topics.entry(group.group_id.clone()).or_insert(denied);
    }
    decision.filtered(move |access, response| {
        for group in response.groups.iter_mut().filter(|group| group.error_code == 0) {
            group.topics.retain(|topic| access.allows(Describe, Topic, &topic.topic_name));
            group.topics.extend(denied_topics.remove(&group.group_id).unwrap_or_default());
        }
    })
}

/// A reset creates the group, which excludes other protocols, so it needs a member's permissions.
pub(crate) fn alter(
    access: &Access<'_>,
    request: &mut AlterShareGroupOffsetsRequest,
) -> Decision<AlterShareGroupOffsetsResponse> {
    if let Err(error) = require_member(access, &request.group_id) {
        let error = unless_disabled(access.broker.groups.serves_share_groups(), error);
        return Decision::Deny(AlterShareGroupOffsetsResponse {
            error_code: error.0,
            error_message: message(error),
            ..Default::default()
        });
    }
    let denied = take_denied_results(&mut request.topics, |topic| {
        let error = access.require(Read, Topic, &topic.topic_name).err()?;
        Some(topic_response(topic, Uuid::ZERO, |_| Err(error)))
    });
    Decision::amend(|_, response: &mut AlterShareGroupOffsetsResponse| {
        if response.error_code == 0 {
            response.responses.extend(denied);
        }
    })
}

pub(crate) fn delete(
    access: &Access<'_>,
    request: &mut DeleteShareGroupOffsetsRequest,
) -> Decision<DeleteShareGroupOffsetsResponse> {
    if let Some(error) = group_denial(access, Delete, &request.group_id) {
        return Decision::Deny(DeleteShareGroupOffsetsResponse {
            error_code: error.0,
            error_message: message(error),
            ..Default::default()
        });
    }
    let denied = take_denied_results(&mut request.topics, |topic| {
        let error = access.require(Read, Topic, &topic.topic_name).err()?;
        Some(failed_topic(topic.topic_name.clone(), error.into()))
    });
    Decision::amend(|_, response: &mut DeleteShareGroupOffsetsResponse| {
        if response.error_code == 0 {
            response.responses.extend(denied);
        }
    })
}
