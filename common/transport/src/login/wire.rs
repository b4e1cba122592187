//! SaslHandshake and SaslAuthenticate requests.

use std::io;
use std::time::Duration;

use bytes::Bytes;
use protocol::messages::{SaslAuthenticateRequest, SaslHandshakeRequest};
use protocol::{ErrorCode, Request, Str, frame};
use security::sasl::Mechanism;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::{ConnectError, Stream};

/// Version of both requests, supported since Kafka 2.2.
const VERSION: i16 = 1;
/// Maximum response size, matching Kafka's `sasl.server.max.receive.size`.
const MAX_RESPONSE_BYTES: usize = 512 * 1024;

/// The correlation id of a login's requests.
pub const LOGIN_CORRELATION_ID: i32 = -1;

/// Transport for authentication requests.
pub trait LoginChannel: Send {
    /// Sends a length-prefixed frame and returns the response without its prefix.
    fn round_trip(&mut self, request: Bytes) -> impl Future<Output = io::Result<Bytes>> + Send;
}

/// Requires that no other request is in flight.
impl LoginChannel for Stream {
    async fn round_trip(&mut self, request: Bytes) -> io::Result<Bytes> {
        self.write_all(&request).await?;
        self.flush().await?;
        let length =
            usize::try_from(self.read_i32().await?).ok().filter(|n| *n <= MAX_RESPONSE_BYTES);
        let mut response =
            vec![0; length.ok_or_else(|| io::Error::other("the response is too long"))?];
        self.read_exact(&mut response).await?;
        Ok(response.into())
    }
}

pub(crate) async fn handshake(
    channel: &mut impl LoginChannel,
    mechanism: Mechanism,
) -> Result<(), ConnectError> {
    let request = SaslHandshakeRequest { mechanism: Str::from_static(mechanism.name()) };
    let response = call(channel, &request).await?;
    ErrorCode(response.error_code).ok().map_err(|code| {
        let enabled: Vec<_> = response.mechanisms.iter().map(ToString::to_string).collect();
        let message = if enabled.is_empty() {
            "the listener has no SASL; see security.protocol".to_owned()
        } else {
            format!("sasl.mechanism is {mechanism}, and the listener has {}", enabled.join(", "))
        };
        ConnectError::Login { code, message }
    })
}

/// Sends SaslAuthenticate and returns the broker's message and the session lifetime.
pub(crate) async fn authenticate(
    channel: &mut impl LoginChannel,
    message: Vec<u8>,
) -> Result<(Bytes, Option<Duration>), ConnectError> {
    let response = call(channel, &SaslAuthenticateRequest { auth_bytes: message.into() }).await?;
    if let Err(code) = ErrorCode(response.error_code).ok() {
        let message =
            response.error_message.map_or_else(|| code.message().to_owned(), |m| m.to_string());
        return Err(ConnectError::Login { code, message });
    }
    let lifetime = u64::try_from(response.session_lifetime_ms).ok().filter(|ms| *ms > 0);
    Ok((response.auth_bytes, lifetime.map(Duration::from_millis)))
}

async fn call<R: Request>(channel: &mut impl LoginChannel, request: &R) -> io::Result<R::Response> {
    let request = frame::encode_request(LOGIN_CORRELATION_ID, Some("vltava"), VERSION, request);
    let response = channel.round_trip(request.map_err(io::Error::other)?).await?;
    Ok(frame::decode_response::<R>(response, VERSION).map_err(io::Error::other)?.1)
}
