//! ShareGroupHeartbeat (KIP-932).

use groups::share::ShareHeartbeat;
use protocol::messages::{ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse};

use crate::group::ShareGroups;
use crate::session::RequestContext;

pub(crate) async fn handle(
    groups: &ShareGroups,
    ctx: &RequestContext,
    request: ShareGroupHeartbeatRequest,
    _version: i16,
) -> ShareGroupHeartbeatResponse {
    let client_id = ctx.client_id.as_deref().unwrap_or_default();
    let client_host = format!("/{}", ctx.identity.peer.ip());
    let heartbeat = ShareHeartbeat::new(request, client_id, &client_host);
    groups.heartbeat(&heartbeat).await.unwrap_or_else(|error| ShareGroupHeartbeatResponse {
        error_code: error.code.0,
        error_message: Some(error.message.into()),
        ..Default::default()
    })
}
