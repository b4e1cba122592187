//! Heartbeat.

use protocol::ErrorCode;
use protocol::messages::{HeartbeatRequest, HeartbeatResponse};

use crate::group::GroupCoordinator;
use crate::session::RequestContext;

pub(crate) async fn handle(
    coordinator: &GroupCoordinator,
    _ctx: &RequestContext,
    request: HeartbeatRequest,
    _version: i16,
) -> HeartbeatResponse {
    let error = if request.group_id.is_empty() {
        ErrorCode::INVALID_GROUP_ID
    } else {
        coordinator.heartbeat(
            &request.group_id,
            &request.member_id,
            request.group_instance_id.as_ref(),
            request.generation_id,
        )
    };
    HeartbeatResponse { error_code: error.into(), ..Default::default() }
}
