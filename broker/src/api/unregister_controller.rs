//! UnregisterController (KIP-1312).
//!
//! The voter set is the only record of controllers here, so RemoveRaftVoter leaves no registration
//! behind. This request succeeds for any node outside the set, because Kafka's
//! `remove-controller --unregister` sends it after the removal and fails on any error.

use protocol::ErrorCode;
use protocol::latest::messages::{UnregisterControllerRequest, UnregisterControllerResponse};

use super::rules::message;
use crate::cluster::Cluster;
use crate::session::RequestContext;

pub(crate) async fn handle(
    cluster: &Cluster,
    _ctx: &RequestContext,
    request: UnregisterControllerRequest,
    _version: i16,
) -> UnregisterControllerResponse {
    let id = request.controller_id;
    let status = cluster.quorum.status().await.filter(|_| cluster.quorum.leads());
    let (error, error_message) = match status {
        None => (ErrorCode::NOT_CONTROLLER, message(ErrorCode::NOT_CONTROLLER)),
        Some(status) if status.voters.iter().any(|voter| voter.id == id) => {
            let reason = format!(
                "controller {id} is a voter; remove it with kafka-metadata-quorum remove-controller"
            );
            (ErrorCode::INVALID_REQUEST, Some(reason.into()))
        }
        Some(_) => (ErrorCode::NONE, None),
    };
    UnregisterControllerResponse { error_code: error.0, error_message, ..Default::default() }
}
