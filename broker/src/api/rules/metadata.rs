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

use super::decision::take_denied_results;
use super::{Access, Decision, message, require_on_topic};
use crate::config::keys;

pub(crate) fn topics(
    access: &Access<'_>,
    request: &mut MetadataRequest,
) -> Decision<MetadataResponse> {
    // In version 0 an empty list means all topics.
    let requested =
        request.topics.as_mut().filter(|topics| !topics.is_empty() || access.version > 0);
    let auto_creates = request.allow_auto_topic_creation
        && access.broker.configs.broker(&access.image, keys::AUTO_CREATE_TOPICS_ENABLE);
    let denied_results = requested.map(|topics| {
        take_denied_results(topics, |topic| error_response(access, topic, auto_creates))
    });
    let is_fully_denied = request.topics.as_ref().is_some_and(Vec::is_empty);
    let with_topic_operations = request.include_topic_authorized_operations;
    let with_cluster_operations = request.include_cluster_authorized_operations;
    Decision::amend(move |access, response: &mut MetadataResponse| {
        if denied_results.is_none() {
            response.topics.retain(|topic| {
                topic.name.as_ref().is_some_and(|name| access.allows(Describe, Topic, name))
            });
        } else if is_fully_denied {
            response.topics.clear();
        }
        if with_topic_operations {
            for topic in &mut response.topics {
                let operations = topic.name.as_ref().map(|name| access.operations(Topic, name));
                topic.topic_authorized_operations = operations.unwrap_or(i32::MIN);
            }
        }
        response.topics.extend(denied_results.into_iter().flatten());
        if with_cluster_operations {
            response.cluster_authorized_operations = cluster_operations(access);
        }
    })
}

/// Builds a denial that reveals neither the topic's other identifier nor whether it exists.
fn error_response(
    access: &Access<'_>,
    topic: &MetadataRequestTopic,
    auto_creates: bool,
) -> Option<MetadataResponseTopic> {
    let id = Some(&topic.topic_id).filter(|id| !id.is_zero());
    let name = topic.name.clone().unwrap_or_default();
    let mut authorized = require_on_topic(access, Describe, &name, id);
    if auto_creates && id.is_none() && access.image.topic(&name).is_none() {
        authorized = authorized.and_then(|()| access.require_to_create(&name));
    }
    Some(MetadataResponseTopic {
        error_code: authorized.err()?.0,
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
) -> Decision<DescribeTopicPartitionsResponse> {
    if request.topics.is_empty() {
        // List topics explicitly, so that no page or cursor reveals an unauthorized one.
        let names = access.image.topics().iter().map(|topic| &topic.name);
        let visible = names.filter(|name| access.allows(Describe, Topic, name));
        request.topics = visible.map(|name| TopicRequest { name: name.clone() }).collect();
    }
    let first = request.cursor.as_ref().map_or_default(|cursor| cursor.topic_name.clone());
    request.topics.retain(|topic| topic.name >= first);
    if request.topics.is_empty() {
        return Decision::Deny(DescribeTopicPartitionsResponse::default());
    }
    let decision = Decision::for_each_item(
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
    decision.filtered(|access, response| {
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
) -> Decision<DescribeClusterResponse> {
    let authorized =
        if access.is_broker_listener() { Ok(()) } else { access.require_on_cluster(Alter) };
    let with_operations = request.include_cluster_authorized_operations;
    let decision = Decision::for_request(authorized, |error_code| DescribeClusterResponse {
        error_code,
        error_message: message(ErrorCode(error_code)),
        ..Default::default()
    });
    decision.filtered(move |access, response| {
        if with_operations && response.error_code == 0 {
            response.cluster_authorized_operations = cluster_operations(access);
        }
    })
}
