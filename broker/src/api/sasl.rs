//! SaslHandshake and SaslAuthenticate when no authentication is expected. [`crate::authentication`] handles
//! the normal case.

use protocol::messages::{
    SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest, SaslHandshakeResponse,
};
use protocol::{ErrorCode, Str};

use crate::session::RequestContext;

pub(crate) async fn handshake(
    _ctx: &RequestContext,
    _request: SaslHandshakeRequest,
    _version: i16,
) -> SaslHandshakeResponse {
    SaslHandshakeResponse { error_code: ErrorCode::ILLEGAL_SASL_STATE.0, mechanisms: Vec::new() }
}

pub(crate) async fn authenticate(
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
