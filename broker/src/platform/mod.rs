//! The broker's access to time, threads, streams and the disk.
//!
//! The feature `simulation` replaces this module with `simulated.rs`, and `tokio`, `tokio_util` and
//! `parking_lot` with `sim_runtime`, so that `sim` runs the same broker as a release. Code that uses
//! `std` for any of the items below would escape the simulation.

use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};
pub(crate) use std::{sync::mpsc, thread, time::Instant};

use quorum::node::Limits;
use security::Principal;
use storage::journal::JournalLimits;
use storage::{Disk, OsDisk};
/// Sockets that are never simulated.
pub(crate) use tokio::net::{TcpListener as OsListener, TcpStream as OsStream};
pub(crate) use transport::Stream;
use transport::tls::{Acceptor, HandshakeError};
use transport::{ClientSecurity, ConnectError};

/// Returns the wall clock, in milliseconds since 1970.
pub(crate) fn now_ms() -> i64 {
    // A clock before 1970 is a clock that was never set.
    UNIX_EPOCH.elapsed().map_or(0, |since| since.as_millis() as i64)
}

pub(crate) fn disk() -> Arc<dyn Disk> {
    Arc::new(OsDisk)
}

pub(crate) use archive::open_store as archive_store;

pub(crate) fn metadata_limits() -> Limits {
    Limits::default()
}

pub(crate) fn journal_limits() -> JournalLimits {
    JournalLimits::default()
}

pub(crate) fn plaintext(socket: OsStream) -> Stream {
    socket.into()
}

/// Performs the server's TLS handshake, and returns the principal of the client's certificate.
pub(crate) async fn accept_tls(
    acceptor: &Acceptor,
    socket: OsStream,
) -> Result<(Stream, Option<Principal>), HandshakeError> {
    acceptor.accept(socket).await.map(|accepted| (accepted.stream, accepted.principal))
}

/// Encrypts and authenticates an outgoing connection, and returns the lifetime of its session.
pub(crate) async fn secure(
    security: &ClientSecurity,
    socket: OsStream,
    host: &str,
) -> Result<(Stream, Option<Duration>), ConnectError> {
    security.secure(socket, host).await.map(|secured| (secured.stream, secured.session_lifetime))
}

/// Calls a method of the simulation's observer. Expands to nothing in a release.
macro_rules! observe {
    ($($call:tt)*) => {};
}
pub(crate) use observe;
