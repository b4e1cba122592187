//! BrokerHeartbeat (KIP-631, KIP-858): liveness, controlled shutdown and offline log directories.

use protocol::messages::{BrokerHeartbeatRequest, BrokerHeartbeatResponse};
use quorum::controller::BrokerHeartbeat;

use super::submit_error_response;
use crate::cluster::Cluster;
use crate::session::RequestContext;

pub(crate) async fn handle(
    cluster: &Cluster,
    _ctx: &RequestContext,
    request: BrokerHeartbeatRequest,
    _version: i16,
) -> BrokerHeartbeatResponse {
    let command = BrokerHeartbeat {
        broker_id: request.broker_id,
        broker_epoch: request.broker_epoch,
        metadata_offset: u64::try_from(request.current_metadata_offset).unwrap_or(0),
        want_fence: request.want_fence,
        want_shut_down: request.want_shut_down,
        offline_log_dirs: request.offline_log_dirs,
        now_ms: cluster.clock.monotonic_ms(),
    };
    let failed = |error_code: i16| BrokerHeartbeatResponse {
        error_code,
        is_fenced: true,
        ..Default::default()
    };
    match cluster.controller.submit_without_apply(command).await {
        Ok(Ok(outcome)) => BrokerHeartbeatResponse {
            is_caught_up: outcome.is_caught_up,
            is_fenced: outcome.is_fenced,
            should_shut_down: outcome.should_shut_down,
            ..Default::default()
        },
        Ok(Err(error)) => failed(error.code().0),
        Err(error) => failed(submit_error_response(&error).0),
    }
}
