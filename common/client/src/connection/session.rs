//! Logging in again on an open connection before its session ends (KIP-368). Requests keep their order, and none fails.

use std::io;
use std::time::Duration;

use bytes::Bytes;
use tokio::io::{AsyncWriteExt, WriteHalf};
use tokio::time::Instant;
use transport::{ClientSecurity, ConnectError, LOGIN_CORRELATION_ID, LoginChannel, Stream};

use super::Shared;

/// The first request after this part of a session waits for a new login. A broker ends a session only at a request.
const USED_PART: f64 = 0.8;

pub(super) struct Session {
    security: ClientSecurity,
    host: String,
    renew_at: Option<Instant>,
}

impl Session {
    /// A session that began just now.
    pub(super) fn new(security: ClientSecurity, host: &str, lifetime: Option<Duration>) -> Self {
        let renew_at = lifetime.and_then(|all| Instant::now().checked_add(all.mul_f64(USED_PART)));
        Self { security, host: host.to_owned(), renew_at }
    }

    /// Returns whether it has logged in again.
    pub(super) async fn renew_if_due(
        &mut self,
        socket: &mut WriteHalf<Stream>,
        shared: &Shared,
    ) -> Result<bool, ConnectError> {
        let is_due = self.renew_at.is_some_and(|at| at <= Instant::now());
        if is_due {
            let lifetime =
                self.security.log_in_again(&mut Beside { socket, shared }, &self.host).await?;
            *self = Self::new(self.security.clone(), &self.host, lifetime);
        }
        Ok(is_due)
    }
}

/// The requests of a login, behind others that still wait for their answers.
struct Beside<'a> {
    socket: &'a mut WriteHalf<Stream>,
    shared: &'a Shared,
}

impl LoginChannel for Beside<'_> {
    async fn round_trip(&mut self, request: Bytes) -> io::Result<Bytes> {
        let answer = self.shared.await_answer(LOGIN_CORRELATION_ID).map_err(io::Error::other)?;
        self.socket.write_all(&request).await?;
        self.socket.flush().await?;
        answer.await.map_err(io::Error::other)
    }
}
