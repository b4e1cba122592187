//! OffsetFetch. Unauthorized topics are rejected if requested explicitly, and otherwise omitted.

use protocol::ErrorCode;
use protocol::messages::offset_fetch_request::OffsetFetchRequestGroup;
use protocol::messages::offset_fetch_response::{
    OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponsePartitions,
    OffsetFetchResponseTopic, OffsetFetchResponseTopics,
};
use protocol::messages::{OffsetFetchRequest, OffsetFetchResponse};
use security::acl::Operation::Describe;
use security::acl::ResourceType::{Group, Topic};

use super::verdict::take_rejected;
use super::{Access, Verdict, require_on_topic};
use crate::api::offset_fetch::{BATCHED_FROM, TOP_LEVEL_ERROR_FROM, TOPIC_IDS_FROM};

pub(crate) fn fetch(
    access: &Access<'_>,
    request: &mut OffsetFetchRequest,
) -> Verdict<OffsetFetchResponse> {
    if access.version < BATCHED_FROM {
        return one_group(access, request);
    }
    let verdict = Verdict::each(
        &mut request.groups,
        |response: &mut OffsetFetchResponse| &mut response.groups,
        |group| {
            let error_code = access.require(Describe, Group, &group.group_id).err()?.0;
            Some(OffsetFetchResponseGroup {
                group_id: group.group_id.clone(),
                error_code,
                topics: Vec::new(),
            })
        },
    );
    // The handler answers the groups in their order.
    let refused: Vec<_> =
        request.groups.iter_mut().map(|group| take_topics(access, group)).collect();
    verdict.filtered(|access, response| {
        for (group, refused) in response.groups.iter_mut().zip(refused) {
            match refused {
                Some(refused) if group.error_code == 0 => group.topics.extend(refused),
                Some(_) => {}
                None => group.topics.retain(|topic| is_visible(access, topic)),
            }
        }
    })
}

/// Removes unauthorized topics and returns their results. Empty if all offsets are requested.
fn take_topics(
    access: &Access<'_>,
    group: &mut OffsetFetchRequestGroup,
) -> Option<Vec<OffsetFetchResponseTopics>> {
    Some(take_rejected(group.topics.as_mut()?, |topic| {
        let id = (access.version >= TOPIC_IDS_FROM).then_some(&topic.topic_id);
        let error = require_on_topic(access, Describe, &topic.name, id).err()?;
        let partition = |&partition_index| OffsetFetchResponsePartitions {
            partition_index,
            committed_offset: -1,
            error_code: error.0,
            ..Default::default()
        };
        let partitions = topic.partition_indexes.iter().map(partition).collect();
        Some(OffsetFetchResponseTopics {
            name: topic.name.clone(),
            topic_id: topic.topic_id,
            partitions,
        })
    }))
}

fn is_visible(access: &Access<'_>, topic: &OffsetFetchResponseTopics) -> bool {
    if access.version < TOPIC_IDS_FROM {
        return access.allows(Describe, Topic, &topic.name);
    }
    let known = access.image.topic_by_id(&topic.topic_id);
    known.is_some_and(|topic| access.allows(Describe, Topic, &topic.name))
}

fn one_group(
    access: &Access<'_>,
    request: &mut OffsetFetchRequest,
) -> Verdict<OffsetFetchResponse> {
    let group = access.require(Describe, Group, &request.group_id);
    let refused = request.topics.as_mut().map(|topics| {
        take_rejected(topics, |topic| {
            let error = group.and_then(|()| access.require(Describe, Topic, &topic.name)).err()?;
            let partitions = topic.partition_indexes.iter().map(|index| no_offset(*index, error));
            Some(OffsetFetchResponseTopic {
                name: topic.name.clone(),
                partitions: partitions.collect(),
            })
        })
    });
    let has_error_by_partition = access.version < TOP_LEVEL_ERROR_FROM;
    if let Err(error) = group {
        let topics = refused.filter(|_| has_error_by_partition).unwrap_or_default();
        return Verdict::Refuse(OffsetFetchResponse {
            topics,
            error_code: error.0,
            ..Default::default()
        });
    }
    Verdict::amend(move |access, response: &mut OffsetFetchResponse| match refused {
        Some(refused) if response.error_code == 0 || has_error_by_partition => {
            response.topics.extend(refused);
        }
        Some(_) => {}
        None => response.topics.retain(|topic| access.allows(Describe, Topic, &topic.name)),
    })
}

fn no_offset(partition_index: i32, error: ErrorCode) -> OffsetFetchResponsePartition {
    OffsetFetchResponsePartition {
        partition_index,
        committed_offset: -1,
        error_code: error.0,
        ..Default::default()
    }
}
