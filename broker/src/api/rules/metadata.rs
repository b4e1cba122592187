//! Requests that describe topics and the cluster.

use protocol::ErrorCode;
use protocol::messages::describe_topic_partitions_request::TopicRequest;
use protocol::messages::describe_topic_partitions_response::DescribeTopicPartitionsResponseTopic;
use protocol::messages::metadata_request::MetadataRequestTopic;
use protocol::messages::metadata_response::MetadataResponseTopic;
use protocol::messages::*;
use security::acl::CLUSTER;
use security::acl::Operation::{Alter, Describe};
use security::acl::ResourceType::{Cluster, Topic};

use super::verdict::take_rejected;
use super::{Access, Verdict, message, require_on_topic};

pub(crate) fn topics(
    access: &Access<'_>,
    request: &mut MetadataRequest,
) -> Verdict<MetadataResponse> {
    // In version 0 an empty list means all topics.
    let named = request.topics.as_mut().filter(|topics| !topics.is_empty() || access.version > 0);
    let creates = request.allow_auto_topic_creation
        && access.broker.configs.broker_bool(&access.image, "auto.create.topics.enable");
    let refused =
        named.map(|topics| take_rejected(topics, |topic| refusal(access, topic, creates)));
    let is_nothing_left = request.topics.as_ref().is_some_and(Vec::is_empty);
    let of_topics = request.include_topic_authorized_operations;
    let of_cluster = request.include_cluster_authorized_operations;
    Verdict::amend(move |access, response: &mut MetadataResponse| {
        if refused.is_none() {
            response.topics.retain(|topic| {
                topic.name.as_ref().is_some_and(|name| access.allows(Describe, Topic, name))
            });
        } else if is_nothing_left {
            response.topics.clear();
        }
        for topic in response.topics.iter_mut().filter(|_| of_topics) {
            let operations = topic.name.as_ref().map(|name| access.operations(Topic, name));
            topic.topic_authorized_operations = operations.unwrap_or(i32::MIN);
        }
        response.topics.extend(refused.into_iter().flatten());
        if of_cluster {
            response.cluster_authorized_operations = cluster_operations(access);
        }
    })
}

/// Builds a denial that reveals neither the topic's other identifier nor whether it exists.
fn refusal(
    access: &Access<'_>,
    topic: &MetadataRequestTopic,
    creates: bool,
) -> Option<MetadataResponseTopic> {
    let id = Some(&topic.topic_id).filter(|id| !id.is_zero());
    let name = topic.name.clone().unwrap_or_default();
    let mut right = require_on_topic(access, Describe, &name, id);
    if creates && id.is_none() && access.image.topic(&name).is_none() {
        right = right.and_then(|()| access.require_to_create(&name));
    }
    Some(MetadataResponseTopic {
        error_code: right.err()?.0,
        // Not nullable before version 12.
        name: if id.is_some() && access.version >= 12 { None } else { Some(name) },
        topic_id: topic.topic_id,
        ..Default::default()
    })
}

fn cluster_operations(access: &Access<'_>) -> i32 {
    if access.allows_on_cluster(Describe) { access.operations(Cluster, CLUSTER) } else { 0 }
}

pub(crate) fn topic_partitions(
    access: &Access<'_>,
    request: &mut DescribeTopicPartitionsRequest,
) -> Verdict<DescribeTopicPartitionsResponse> {
    if request.topics.is_empty() {
        // List topics explicitly, so that no page or cursor reveals an unauthorized one.
        let names = access.image.topics().iter().map(|topic| &topic.name);
        let visible = names.filter(|name| access.allows(Describe, Topic, name));
        request.topics = visible.map(|name| TopicRequest { name: name.clone() }).collect();
    }
    let first = request.cursor.as_ref().map(|cursor| cursor.topic_name.clone()).unwrap_or_default();
    request.topics.retain(|topic| topic.name >= first);
    if request.topics.is_empty() {
        return Verdict::Refuse(DescribeTopicPartitionsResponse::default());
    }
    let verdict = Verdict::each(
        &mut request.topics,
        |response: &mut DescribeTopicPartitionsResponse| &mut response.topics,
        |topic| {
            Some(DescribeTopicPartitionsResponseTopic {
                error_code: access.require(Describe, Topic, &topic.name).err()?.0,
                name: Some(topic.name.clone()),
                ..Default::default()
            })
        },
    );
    verdict.filtered(|access, response| {
        for topic in &mut response.topics {
            let name = topic.name.as_deref().unwrap_or_default();
            topic.topic_authorized_operations = access.operations(Topic, name);
        }
    })
}

/// Requires no permission on a broker, and Alter on the cluster on a controller.
pub(crate) fn cluster(
    access: &Access<'_>,
    request: &mut DescribeClusterRequest,
) -> Verdict<DescribeClusterResponse> {
    let right = if access.is_at_broker() { Ok(()) } else { access.require_on_cluster(Alter) };
    let with_operations = request.include_cluster_authorized_operations;
    let verdict = Verdict::whole(right, |error_code| DescribeClusterResponse {
        error_code,
        error_message: message(ErrorCode(error_code)),
        ..Default::default()
    });
    verdict.filtered(move |access, response| {
        if with_operations && response.error_code == 0 {
            response.cluster_authorized_operations = cluster_operations(access);
        }
    })
}
