//! Moves messages between a session's socket and its backend.

use std::net::IpAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt as _;
use http_server::audit::truncate;
use sql_types::{Error, SqlState};
use tokio::time::{sleep, timeout};
use transport::Stream;

use crate::auth::{Account, INTERFACE};
use crate::backend::{Backend, Flow};
use crate::endpoint::Shared;
use crate::sessions::Registration;
use crate::socket::{End, Socket};
use crate::wire::Frame;

/// The limit of a query or of its parameters. Also limits the input that waits behind a statement.
const MAX_MESSAGE_BYTES: usize = 2 << 20;
/// The time that running statements have to finish when the endpoint stops.
const SHUTDOWN_GRACE: Duration = Duration::from_secs(5);

/// A connection whose user has logged in.
pub(crate) struct Connection {
    pub(crate) socket: Socket<Stream>,
    pub(crate) backend: Backend,
    pub(crate) account: Arc<Account>,
    pub(crate) registration: Registration,
    pub(crate) address: IpAddr,
    pub(crate) shared: Arc<Shared>,
}

impl Connection {
    pub(crate) async fn run(mut self) {
        let account = Arc::clone(&self.account);
        let stop = self.shared.stop.child_token();
        let end = tokio::select! {
            biased;
            cause = account.revoked() => self.revoke(cause),
            () = stop.cancelled().then(|()| sleep(SHUTDOWN_GRACE)) => shutting_down(),
            Err(end) = self.serve(stop.cancelled()) => end,
        };
        // A client that does not read its last messages must not hold a query or a session.
        drop((self.backend, self.registration));
        self.socket.close(end).await;
    }

    async fn serve(&mut self, stopping: impl Future<Output = ()>) -> Result<!, End> {
        let mut stopping = pin!(stopping);
        loop {
            if self.socket.out.needs_flush() {
                self.socket.flush(self.shared.config.idle_timeout).await?;
            }
            if self.backend.is_busy() {
                let Socket { reader, out } = &mut self.socket;
                let is_endless = self.backend.is_subscribed();
                tokio::select! {
                    biased;
                    () = self.registration.cancel.notified() => self.backend.cancel(out),
                    () = &mut stopping, if is_endless => return Err(shutting_down()),
                    () = self.backend.resume(out) => {}
                    end = reader.disconnected(MAX_MESSAGE_BYTES) => return Err(end),
                }
                continue;
            }
            let frame = match Frame::next(&mut self.socket.reader.input, MAX_MESSAGE_BYTES)? {
                Some(frame) => frame,
                None => tokio::select! {
                    biased;
                    () = &mut stopping => return Err(shutting_down()),
                    frame = self.await_frame() => frame?,
                },
            };
            if self.backend.handle(frame, &mut self.socket.out)? == Flow::Terminate {
                return Err(End::Disconnected);
            }
        }
    }

    /// Writes the pending output, and waits for the client's next message.
    async fn await_frame(&mut self) -> Result<Frame, End> {
        let idle_timeout = self.shared.config.idle_timeout;
        self.socket.flush(idle_timeout).await?;
        let receive = self.socket.reader.receive(|input| Frame::next(input, MAX_MESSAGE_BYTES));
        let frame = if self.backend.is_in_transaction() {
            timeout(idle_timeout, receive).await.map_err(|_| {
                let message = format!(
                    "terminating connection due to idle-in-transaction timeout of {idle_timeout:?}"
                );
                Error::new(SqlState::IdleInTransactionSessionTimeout, message)
            })?
        } else {
            receive.await
        };
        // A cancel request that arrived while no statement ran has no effect.
        self.registration.cancel.notified().now_or_never();
        frame
    }

    fn revoke(&self, cause: &str) -> End {
        tracing::info!(
            target: "audit",
            interface = INTERFACE,
            principal = format!("User:{}", truncate(&self.account.user)),
            address = %self.address,
            cause,
            "logout"
        );
        let message = format!("terminating connection because {cause}");
        Error::new(SqlState::InvalidAuthorizationSpecification, message).into()
    }
}

fn shutting_down() -> End {
    let message = "terminating connection because the endpoint is shutting down";
    Error::new(SqlState::AdminShutdown, message).into()
}
