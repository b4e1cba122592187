//! Encoding of SASL requests and responses.

use bytes::Bytes;
use protocol::latest::{ApiKey, frame};
use protocol::messages::SaslAuthenticateResponse;
use protocol::{Decoder, ErrorCode, Message, Segment, Str};
use security::sasl::{Mechanism, Refusal};

use crate::connection::encode;
use crate::session::CloseReason;
use crate::session::login::{SaslSession, StepResponse};

/// A response, or why the connection ends without one.
pub(super) type Encoded = Result<Vec<Segment>, CloseReason>;

/// The request header fields needed for the response.
#[derive(Clone, Copy)]
pub(super) struct ResponseHeader {
    pub(super) version: i16,
    correlation_id: i32,
}

impl ResponseHeader {
    pub(super) fn read(decoder: &mut Decoder) -> Result<Self, CloseReason> {
        let header = frame::decode_request_header(decoder)?;
        Ok(Self { version: header.api_version, correlation_id: header.correlation_id })
    }

    pub(super) fn respond(self, key: ApiKey, response: &impl Message) -> Encoded {
        encode(key, self.version, self.correlation_id, response)
    }
}

pub(super) fn read<R: Message>(frame: &Bytes) -> Result<(ResponseHeader, R), CloseReason> {
    let mut decoder = Decoder::new(frame.clone());
    let header = ResponseHeader::read(&mut decoder)?;
    Ok((header, R::decode(&mut decoder, header.version)?))
}

/// Without a `header` the answer is raw.
pub(super) fn accepted(
    header: Option<ResponseHeader>,
    StepResponse { bytes, lifetime_ms }: StepResponse,
) -> Encoded {
    let Some(header) = header else {
        let length = (bytes.len() as u32).to_be_bytes();
        return Ok(vec![Segment::Bytes([&length[..], &bytes[..]].concat().into())]);
    };
    let response = SaslAuthenticateResponse {
        error_code: 0,
        error_message: None,
        auth_bytes: bytes.into(),
        session_lifetime_ms: i64::try_from(lifetime_ms).unwrap_or(i64::MAX),
    };
    header.respond(ApiKey::SaslAuthenticate, &response)
}

pub(super) fn error_response(
    header: ResponseHeader,
    error: Refusal,
    login: &SaslSession,
) -> Encoded {
    let message = error.message.unwrap_or_else(|| {
        let prefix = if login.proved().is_some() { "re-" } else { "" };
        let mechanism = login.mechanism().map_or("", Mechanism::name);
        format!("Authentication failed during {prefix}authentication due to invalid credentials with SASL mechanism {mechanism}")
    });
    let response = SaslAuthenticateResponse {
        error_code: ErrorCode::SASL_AUTHENTICATION_FAILED.0,
        error_message: Some(Str::from(message)),
        ..Default::default()
    };
    header.respond(ApiKey::SaslAuthenticate, &response)
}
