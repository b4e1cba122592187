//! SaslHandshake and SaslAuthenticate where no login is due: [`crate::login`] answers all others before they get here.

use std::sync::Arc;

use protocol::messages::{
    SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest, SaslHandshakeResponse,
};
use protocol::{ErrorCode, Str};

use crate::context::{Broker, RequestContext};

pub(crate) async fn handshake(
    _broker: &Arc<Broker>,
    _ctx: &RequestContext,
    _request: SaslHandshakeRequest,
    _version: i16,
) -> SaslHandshakeResponse {
    SaslHandshakeResponse { error_code: ErrorCode::ILLEGAL_SASL_STATE.0, mechanisms: Vec::new() }
}

pub(crate) async fn authenticate(
    _broker: &Arc<Broker>,
    _ctx: &RequestContext,
    _request: SaslAuthenticateRequest,
    _version: i16,
) -> SaslAuthenticateResponse {
    let message = "SaslAuthenticate request received after successful authentication";
    SaslAuthenticateResponse {
        error_code: ErrorCode::ILLEGAL_SASL_STATE.0,
        error_message: Some(Str::from(message)),
        ..Default::default()
    }
}
