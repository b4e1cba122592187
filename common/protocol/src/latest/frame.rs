//! [`crate::frame`] for the latest messages.

use bytes::Bytes;

pub use crate::frame::{LENGTH_BYTES, RequestHeader, decode_request_header, join};
use crate::frame::{read_response, write_request, write_response};
use crate::generated::latest::ApiKey;
use crate::message::LatestRequest;
use crate::{DecodeError, EncodeError, Message, Segment};

/// Encodes a length-prefixed request as one buffer.
pub fn encode_request<R: LatestRequest>(
    correlation_id: i32,
    client_id: Option<&str>,
    version: i16,
    request: &R,
) -> Result<Bytes, EncodeError> {
    let header_version = R::KEY.request_header_version(version);
    join(write_request(R::KEY.into(), header_version, correlation_id, client_id, version, request)?)
}

/// Encodes a length-prefixed response.
pub fn encode_response<M: Message>(
    key: ApiKey,
    version: i16,
    correlation_id: i32,
    response: &M,
) -> Result<Vec<Segment>, EncodeError> {
    write_response(key.response_header_version(version), version, correlation_id, response)
}

/// Decodes the correlation id and message of a response frame without its length prefix.
pub fn decode_response<R: LatestRequest>(
    frame: Bytes,
    version: i16,
) -> Result<(i32, R::Response), DecodeError> {
    read_response(frame, R::KEY.response_header_version(version), version)
}
