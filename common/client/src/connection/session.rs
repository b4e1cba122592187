//! SASL reauthentication before the session expires (KIP-368). No request fails or is reordered.

use std::io;
use std::time::Duration;

use bytes::Bytes;
use tokio::io::{AsyncWriteExt, WriteHalf};
use tokio::time::Instant;
use transport::{ClientSecurity, ConnectError, LOGIN_CORRELATION_ID, LoginChannel, Stream};

use super::Shared;

/// Fraction of the session after which the next request reauthenticates. Brokers check expiry only
/// on requests.
const REAUTHENTICATION_FRACTION: f64 = 0.8;

pub(super) struct Session {
    security: ClientSecurity,
    host: String,
    reauthenticate_at: Option<Instant>,
}

impl Session {
    /// Creates a session that starts now.
    pub(super) fn new(security: ClientSecurity, host: &str, lifetime: Option<Duration>) -> Self {
        let reauthenticate_at = lifetime.and_then(|duration| {
            Instant::now().checked_add(duration.mul_f64(REAUTHENTICATION_FRACTION))
        });
        Self { security, host: host.to_owned(), reauthenticate_at }
    }

    /// Reauthenticates if due. Returns whether it did.
    pub(super) async fn reauthenticate_if_due(
        &mut self,
        socket: &mut WriteHalf<Stream>,
        shared: &Shared,
    ) -> Result<bool, ConnectError> {
        let is_due = self.reauthenticate_at.is_some_and(|at| at <= Instant::now());
        if is_due {
            let lifetime = self
                .security
                .log_in_again(&mut PipelinedExchange { socket, shared }, &self.host)
                .await?;
            *self = Self::new(self.security.clone(), &self.host, lifetime);
        }
        Ok(is_due)
    }
}

/// Sends authentication requests behind those still in flight.
struct PipelinedExchange<'a> {
    socket: &'a mut WriteHalf<Stream>,
    shared: &'a Shared,
}

impl LoginChannel for PipelinedExchange<'_> {
    async fn round_trip(&mut self, request: Bytes) -> io::Result<Bytes> {
        let response =
            self.shared.register_request(LOGIN_CORRELATION_ID).map_err(io::Error::other)?;
        self.socket.write_all(&request).await?;
        self.socket.flush().await?;
        response.await.map_err(io::Error::other)
    }
}
