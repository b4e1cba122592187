//! Envelope (KIP-590): a client request forwarded to the active controller.

use std::sync::Arc;

use protocol::ErrorCode;
use protocol::messages::{EnvelopeRequest, EnvelopeResponse};

use crate::cluster::envelope;
use crate::context::Broker;
use crate::session::{CloseReason, RequestContext};

pub(crate) async fn handle(
    broker: &Arc<Broker>,
    ctx: &RequestContext,
    request: EnvelopeRequest,
    _version: i16,
) -> EnvelopeResponse {
    let failed = |code: ErrorCode| EnvelopeResponse { error_code: code.0, response_data: None };
    if !broker.cluster.quorum.leads() {
        return failed(ErrorCode::NOT_CONTROLLER);
    }
    let client = match envelope::client_identity(&request, &ctx.identity) {
        Ok(client) => Arc::new(client),
        Err(code) => return failed(code),
    };
    match super::handle_forwarded(broker, &client, request.request_data).await {
        Ok(response_data) => EnvelopeResponse { response_data: Some(response_data), error_code: 0 },
        Err(CloseReason::AclsNotLoaded) => failed(ErrorCode::NOT_CONTROLLER),
        Err(reason) => {
            tracing::warn!(peer = %ctx.identity.peer, "rejected a forwarded request: {reason}");
            failed(ErrorCode::INVALID_REQUEST)
        }
    }
}
