//! Frames: a 4-byte length, a header, a message.

use bytes::Bytes;

use crate::codec::{self, Encoder, Segment};
use crate::generated::latest;
use crate::{ApiKey, DecodeError, Decoder, EncodeError, Message, Request, Str};

/// Kafka's default maximum frame size (`socket.request.max.bytes`).
pub const DEFAULT_MAX_FRAME_BYTES: usize = 100 * 1024 * 1024;

/// Size of a frame's length prefix.
pub const LENGTH_BYTES: usize = 4;

/// Header of a request, of any header version.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RequestHeader {
    /// The API, which may be one that [`ApiKey`] does not know.
    pub api_key: i16,
    /// Version of the API, which may be one that we do not know.
    pub api_version: i16,
    /// Chosen by the client, returned in the response.
    pub correlation_id: i32,
    /// The client id.
    pub client_id: Option<Str>,
}

/// Reads the header at the front of a request frame (without its length).
///
/// For an unknown API, only the fixed fields and the client id are read.
pub fn decode_request_header(d: &mut Decoder) -> Result<RequestHeader, DecodeError> {
    let api_key = d.i16()?;
    let api_version = d.i16()?;
    let correlation_id = d.i32()?;
    // Never compact: a broker must be able to read it whatever the version.
    let client_id = d.nullable_str(false)?;
    let key = latest::ApiKey::try_from(api_key);
    if key.is_ok_and(|key| key.request_header_version(api_version) >= 2) {
        d.skip_tagged_fields()?;
    }
    Ok(RequestHeader { api_key, api_version, correlation_id, client_id })
}

/// Encodes a length-prefixed request as segments, without copying large records.
pub fn encode_request_segments<R: Request>(
    correlation_id: i32,
    client_id: Option<&str>,
    version: i16,
    request: &R,
) -> Result<Vec<Segment>, EncodeError> {
    let header_version = R::KEY.request_header_version(version);
    write_request(R::KEY.into(), header_version, correlation_id, client_id, version, request)
}

pub(crate) fn write_request(
    key: i16,
    header_version: i16,
    correlation_id: i32,
    client_id: Option<&str>,
    version: i16,
    request: &impl Message,
) -> Result<Vec<Segment>, EncodeError> {
    let mut e = Encoder::new();
    e.i32(0);
    e.i16(key);
    e.i16(version);
    e.i32(correlation_id);
    match client_id {
        Some(id) => e.str(id, false)?,
        None => e.i16(-1),
    }
    if header_version >= 2 {
        e.uvarint(0);
    }
    request.encode(&mut e, version)?;
    e.finish_frame()
}

/// Encodes a length-prefixed request as one buffer.
pub fn encode_request<R: Request>(
    correlation_id: i32,
    client_id: Option<&str>,
    version: i16,
    request: &R,
) -> Result<Bytes, EncodeError> {
    join(encode_request_segments(correlation_id, client_id, version, request)?)
}

/// Concatenates segments into one buffer.
///
/// # Errors
/// [`EncodeError::File`] when a part of them is in a file.
pub fn join(segments: Vec<Segment>) -> Result<Bytes, EncodeError> {
    codec::join(segments)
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

pub(crate) fn write_response(
    header_version: i16,
    version: i16,
    correlation_id: i32,
    response: &impl Message,
) -> Result<Vec<Segment>, EncodeError> {
    let mut e = Encoder::new();
    e.i32(0);
    e.i32(correlation_id);
    if header_version >= 1 {
        e.uvarint(0);
    }
    response.encode(&mut e, version)?;
    e.finish_frame()
}

/// Returns the correlation id of a response frame without its length prefix.
pub fn response_correlation_id(frame: &Bytes) -> Result<i32, DecodeError> {
    Decoder::new(frame.clone()).i32()
}

/// Decodes the correlation id and message of a response frame without its length prefix.
pub fn decode_response<R: Request>(
    frame: Bytes,
    version: i16,
) -> Result<(i32, R::Response), DecodeError> {
    read_response(frame, R::KEY.response_header_version(version), version)
}

pub(crate) fn read_response<M: Message>(
    frame: Bytes,
    header_version: i16,
    version: i16,
) -> Result<(i32, M), DecodeError> {
    let mut d = Decoder::new(frame);
    let correlation_id = d.i32()?;
    if header_version >= 1 {
        d.skip_tagged_fields()?;
    }
    Ok((correlation_id, M::decode(&mut d, version)?))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::messages::{ApiVersionsRequest, ApiVersionsResponse, MetadataRequest};

    #[test]
    fn request_frame_round_trips() {
        for version in MetadataRequest::VERSIONS {
            let request = MetadataRequest::default();
            let frame = encode_request(7, Some("me"), version, &request).unwrap();
            let len = u32::from_be_bytes(frame[..4].try_into().unwrap());
            assert_eq!(len as usize, frame.len() - 4);
            let mut d = Decoder::new(frame.slice(4..));
            let header = decode_request_header(&mut d).unwrap();
            assert_eq!(
                (header.api_key, header.api_version, header.correlation_id),
                (3, version, 7)
            );
            assert_eq!(header.client_id.as_deref(), Some("me"));
            assert_eq!(MetadataRequest::decode(&mut d, version), Ok(request));
            assert_eq!(d.remaining(), 0);
        }
    }

    #[test]
    fn api_versions_response_header_is_never_flexible() {
        let response = ApiVersionsResponse { error_code: 35, ..Default::default() };
        for version in ApiVersionsResponse::VERSIONS {
            let segments = encode_response(ApiKey::ApiVersions, version, 9, &response).unwrap();
            let frame = join(segments).unwrap();
            assert_eq!(frame[8..10], 35_i16.to_be_bytes());
            let decoded = decode_response::<ApiVersionsRequest>(frame.slice(4..), version);
            assert_eq!(decoded, Ok((9, response.clone())));
        }
    }

    #[test]
    fn decodes_header_of_unknown_api() {
        let mut d = Decoder::new(Bytes::from_static(b"\x03\xe7\x00\x63\x00\x00\x00\x05\xff\xff"));
        let header = decode_request_header(&mut d).unwrap();
        assert_eq!((header.api_key, header.api_version, header.client_id), (999, 99, None));
    }
}
