//! UnregisterBroker: removes a broker permanently.

use protocol::Str;
use protocol::messages::{UnregisterBrokerRequest, UnregisterBrokerResponse};
use quorum::controller::UnregisterBroker;

use super::submit_error_response;
use crate::cluster::ControllerHandle;
use crate::session::RequestContext;

pub(crate) async fn handle(
    controller: &ControllerHandle,
    _ctx: &RequestContext,
    request: UnregisterBrokerRequest,
    _version: i16,
) -> UnregisterBrokerResponse {
    let (error_code, error_message) =
        match controller.submit(UnregisterBroker { broker_id: request.broker_id }).await {
            Ok(Ok(())) => (0, None),
            Ok(Err(error)) => (error.code().0, Some(Str::from(error.to_string()))),
            Err(error) => submit_error_response(&error),
        };
    UnregisterBrokerResponse { error_code, error_message, ..Default::default() }
}
