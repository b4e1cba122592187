//! Requests of the members of groups.

use protocol::ErrorCode;
use protocol::latest::messages::*;
use security::acl::Operation::{All, Describe, Read, Write};
use security::acl::ResourceType::{Group, Topic, TransactionalId};
use security::acl::{CONNECT_LEADER_PREFIX, Permission};

use super::{Access, Decision};
use crate::api::streams_group_heartbeat::{check_names, topic_names};

/// Requires the permissions to change a group's membership.
///
/// Consumers often have Read on all groups, with which they could take or evict a Connect worker's
/// tasks. An ACL that names the leader's transactional id limits the group to its possible leaders.
pub(super) fn require_member(access: &Access<'_>, group: &str) -> Result<(), ErrorCode> {
    access.require(Read, Group, group)?;
    let leader = [CONNECT_LEADER_PREFIX, group].concat();
    let mut acls = access.image.acls().index().literal(TransactionalId, &leader);
    if !acls.any(|acl| acl.permission == Permission::Allow && matches!(acl.operation, Write | All))
    {
        return Ok(());
    }
    access.require(Write, TransactionalId, &leader).or(Err(ErrorCode::GROUP_AUTHORIZATION_FAILED))
}

pub(crate) fn join(
    access: &Access<'_>,
    request: &mut JoinGroupRequest,
) -> Decision<JoinGroupResponse> {
    Decision::for_request(require_member(access, &request.group_id), |error_code| {
        JoinGroupResponse {
            error_code,
            // Not nullable before version 7.
            protocol_name: (access.version < 7).then(Default::default),
            ..Default::default()
        }
    })
}

pub(crate) fn sync(
    access: &Access<'_>,
    request: &mut SyncGroupRequest,
) -> Decision<SyncGroupResponse> {
    let lacks_protocol =
        access.version >= 5 && (request.protocol_type.is_none() || request.protocol_name.is_none());
    let authorized = require_member(access, &request.group_id);
    let authorized = authorized.map_err(|error| {
        if lacks_protocol { ErrorCode::INCONSISTENT_GROUP_PROTOCOL } else { error }
    });
    Decision::for_request(authorized, |error_code| SyncGroupResponse {
        error_code,
        ..Default::default()
    })
}

pub(crate) fn heartbeat(
    access: &Access<'_>,
    request: &mut HeartbeatRequest,
) -> Decision<HeartbeatResponse> {
    let authorized = require_member(access, &request.group_id);
    Decision::for_request(authorized, |error_code| HeartbeatResponse {
        error_code,
        ..Default::default()
    })
}

pub(crate) fn leave(
    access: &Access<'_>,
    request: &mut LeaveGroupRequest,
) -> Decision<LeaveGroupResponse> {
    let authorized = require_member(access, &request.group_id);
    Decision::for_request(authorized, |error_code| LeaveGroupResponse {
        error_code,
        ..Default::default()
    })
}

/// A regex subscription needs no permission, as it matches only topics the member may describe.
pub(crate) fn consumer_heartbeat(
    access: &Access<'_>,
    request: &mut ConsumerGroupHeartbeatRequest,
) -> Decision<ConsumerGroupHeartbeatResponse> {
    let authorized = require_member(access, &request.group_id).and_then(|()| {
        let mut topics = request.subscribed_topic_names.iter().flatten();
        topics.try_for_each(|topic| access.require(Describe, Topic, topic))
    });
    let authorized = authorized
        .map_err(|error| unless_disabled(access.broker.groups.serves_consumer_groups(), error));
    Decision::for_request(authorized, |error_code| ConsumerGroupHeartbeatResponse {
        error_code,
        ..Default::default()
    })
}

/// The handler authorizes the creation of any missing internal topics.
pub(crate) fn streams_heartbeat(
    access: &Access<'_>,
    request: &mut StreamsGroupHeartbeatRequest,
) -> Decision<StreamsGroupHeartbeatResponse> {
    let authorized = require_member(access, &request.group_id).and_then(|()| {
        // The handler rejects topologies with invalid names.
        let valid = request.topology.iter().filter(|topology| check_names(topology).is_ok());
        valid.flat_map(topic_names).try_for_each(|topic| access.require(Describe, Topic, topic))
    });
    let authorized = authorized
        .map_err(|error| unless_disabled(access.broker.groups.serves_streams_groups(), error));
    Decision::for_request(authorized, |error_code| StreamsGroupHeartbeatResponse {
        error_code,
        ..Default::default()
    })
}

pub(crate) fn update_topology_description(
    access: &Access<'_>,
    request: &mut StreamsGroupTopologyDescriptionUpdateRequest,
) -> Decision<StreamsGroupTopologyDescriptionUpdateResponse> {
    let authorized = access
        .require(Read, Group, &request.group_id)
        .map_err(|error| unless_disabled(access.broker.groups.serves_streams_groups(), error));
    Decision::for_request(authorized, |error_code| StreamsGroupTopologyDescriptionUpdateResponse {
        error_code,
        ..Default::default()
    })
}

pub(crate) fn share_heartbeat(
    access: &Access<'_>,
    request: &mut ShareGroupHeartbeatRequest,
) -> Decision<ShareGroupHeartbeatResponse> {
    let authorized = require_member(access, &request.group_id).and_then(|()| {
        let mut topics = request.subscribed_topic_names.iter().flatten();
        topics.try_for_each(|topic| access.require(Describe, Topic, topic))
    });
    let authorized = authorized
        .map_err(|error| unless_disabled(access.broker.groups.serves_share_groups(), error));
    Decision::for_request(authorized, |error_code| ShareGroupHeartbeatResponse {
        error_code,
        ..Default::default()
    })
}

/// Reports a disabled protocol before an authorization failure, as Kafka does.
pub(super) fn unless_disabled(is_served: bool, error: ErrorCode) -> ErrorCode {
    if is_served { error } else { ErrorCode::UNSUPPORTED_VERSION }
}
