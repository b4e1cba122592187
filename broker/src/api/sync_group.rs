//! SyncGroup. Waits until the leader's assignment is durable.

use bytes::Bytes;
use groups::{Sync, SyncAnswer};
use protocol::messages::{SyncGroupRequest, SyncGroupResponse};
use protocol::{ErrorCode, Str};

use crate::group::GroupCoordinator;
use crate::session::RequestContext;

pub(crate) async fn handle(
    coordinator: &GroupCoordinator,
    _ctx: &RequestContext,
    request: SyncGroupRequest,
    _version: i16,
) -> SyncGroupResponse {
    let outcome = if request.group_id.is_empty() {
        SyncAnswer::error(ErrorCode::INVALID_GROUP_ID)
    } else {
        coordinator.sync(&request.group_id, sync(&request)).await
    };
    SyncGroupResponse {
        error_code: outcome.error.into(),
        protocol_type: outcome.protocol_type,
        protocol_name: outcome.protocol_name,
        assignment: outcome.assignment,
        ..Default::default()
    }
}

fn sync(request: &SyncGroupRequest) -> Sync {
    Sync {
        // Assigned by the coordinator.
        request: 0,
        generation: request.generation_id,
        member_id: Str::copy(&request.member_id),
        instance_id: request.group_instance_id.clone(),
        protocol_type: request.protocol_type.clone(),
        protocol_name: request.protocol_name.clone(),
        assignments: request
            .assignments
            .iter()
            .map(|a| (Str::copy(&a.member_id), Bytes::copy_from_slice(&a.assignment)))
            .collect(),
    }
}
