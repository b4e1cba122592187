//! Requests of the members of groups.

use protocol::ErrorCode;
use protocol::messages::*;
use security::acl::Operation::{Describe, Read};
use security::acl::ResourceType::{Group, Topic};

use super::{Access, Verdict};
use crate::api::streams_group_heartbeat::{check_names, topic_names};

pub(crate) fn join(
    access: &Access<'_>,
    request: &mut JoinGroupRequest,
) -> Verdict<JoinGroupResponse> {
    Verdict::whole(access.require(Read, Group, &request.group_id), |error_code| JoinGroupResponse {
        error_code,
        // Not nullable before version 7.
        protocol_name: (access.version < 7).then(Default::default),
        ..Default::default()
    })
}

pub(crate) fn sync(
    access: &Access<'_>,
    request: &mut SyncGroupRequest,
) -> Verdict<SyncGroupResponse> {
    let lacks_protocol =
        access.version >= 5 && (request.protocol_type.is_none() || request.protocol_name.is_none());
    let right = access.require(Read, Group, &request.group_id);
    let right =
        right.map_err(
            |error| if lacks_protocol { ErrorCode::INCONSISTENT_GROUP_PROTOCOL } else { error },
        );
    Verdict::whole(right, |error_code| SyncGroupResponse { error_code, ..Default::default() })
}

pub(crate) fn heartbeat(
    access: &Access<'_>,
    request: &mut HeartbeatRequest,
) -> Verdict<HeartbeatResponse> {
    let right = access.require(Read, Group, &request.group_id);
    Verdict::whole(right, |error_code| HeartbeatResponse { error_code, ..Default::default() })
}

pub(crate) fn leave(
    access: &Access<'_>,
    request: &mut LeaveGroupRequest,
) -> Verdict<LeaveGroupResponse> {
    let right = access.require(Read, Group, &request.group_id);
    Verdict::whole(right, |error_code| LeaveGroupResponse { error_code, ..Default::default() })
}

/// A regex subscription needs no permission, as it matches only topics the member may describe.
pub(crate) fn consumer_heartbeat(
    access: &Access<'_>,
    request: &mut ConsumerGroupHeartbeatRequest,
) -> Verdict<ConsumerGroupHeartbeatResponse> {
    let right = access.require(Read, Group, &request.group_id).and_then(|()| {
        let mut topics = request.subscribed_topic_names.iter().flatten();
        topics.try_for_each(|topic| access.require(Describe, Topic, topic))
    });
    let right =
        right.map_err(|error| if_served(access.broker.groups.serves_consumer_groups(), error));
    Verdict::whole(right, |error_code| ConsumerGroupHeartbeatResponse {
        error_code,
        ..Default::default()
    })
}

/// The handler authorizes the creation of any missing internal topics.
pub(crate) fn streams_heartbeat(
    access: &Access<'_>,
    request: &mut StreamsGroupHeartbeatRequest,
) -> Verdict<StreamsGroupHeartbeatResponse> {
    let right = access.require(Read, Group, &request.group_id).and_then(|()| {
        // The handler rejects topologies with invalid names.
        let valid = request.topology.iter().filter(|topology| check_names(topology).is_ok());
        valid.flat_map(topic_names).try_for_each(|topic| access.require(Describe, Topic, topic))
    });
    let right =
        right.map_err(|error| if_served(access.broker.groups.serves_streams_groups(), error));
    Verdict::whole(right, |error_code| StreamsGroupHeartbeatResponse {
        error_code,
        ..Default::default()
    })
}

/// Reports a disabled protocol before an authorization failure, as Kafka does.
pub(super) fn if_served(is_served: bool, error: ErrorCode) -> ErrorCode {
    if is_served { error } else { ErrorCode::UNSUPPORTED_VERSION }
}
