//! Connects to a peer that may be at one of several places.

use std::io;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use quorum::places::Address;
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use transport::{ClientSecurity, ConnectError, Secured};

use super::{PeerError, PeerSettings};

/// Nothing says that a machine is gone: so long after one place the next one is tried as well.
const HEAD_START: Duration = Duration::from_millis(250);
/// Longest wait for TLS and the login.
const SECURE_TIMEOUT: Duration = Duration::from_secs(10);
/// The log says so often that other nodes refuse this one.
const REPORT_EVERY: Duration = Duration::from_secs(10);

/// Connects to the first of `places` at which somebody listens. `failed` hears of those that cannot be reached. The error is the first
/// place's; `None` without any place.
pub(super) async fn connect_to_any(
    places: Vec<Address>,
    settings: &PeerSettings,
    failed: impl Fn(&Address),
) -> Option<Result<(Address, Secured), PeerError>> {
    let mut places = places.into_iter();
    let first = places.next()?;
    let mut refused = None;
    let mut attempts = JoinSet::new();
    attempts.spawn(attempt(first.clone(), settings.clone()));
    loop {
        match tokio::time::timeout(HEAD_START, attempts.join_next()).await {
            Ok(Some(Ok((place, Ok(stream))))) => return Some(Ok((place, stream))),
            Ok(Some(Ok((place, Err(error))))) => {
                failed(&place);
                if place == first {
                    refused = Some(error);
                }
            }
            // Nothing yet.
            _ => {}
        }
        match places.next() {
            Some(next) => drop(attempts.spawn(attempt(next, settings.clone()))),
            None if attempts.is_empty() => break,
            None => {}
        }
    }
    let source = refused.unwrap_or_else(|| io::ErrorKind::TimedOut.into());
    Some(Err(PeerError::Connect { address: format!("{}:{}", first.0, first.1), source }))
}

async fn attempt(place: Address, settings: PeerSettings) -> (Address, io::Result<Secured>) {
    let secured = connect_securely(&place, &settings).await;
    (place, secured)
}

async fn connect_securely(place: &Address, settings: &PeerSettings) -> io::Result<Secured> {
    let security =
        settings.security.client.as_ref().map_err(|why| io::Error::other(why.clone()))?;
    let socket = connect(place, settings.connect_timeout).await?;
    let secured = tokio::time::timeout(SECURE_TIMEOUT, security.secure(socket, &place.0)).await;
    let error = match secured {
        Ok(Ok(secured)) => return Ok(secured),
        Ok(Err(error)) => error,
        Err(_) => ConnectError::Io(io::ErrorKind::TimedOut.into()),
    };
    report_refusal(place, &error);
    if !settings.security.falls_back {
        return Err(io::Error::other(error));
    }
    let socket = connect(place, settings.connect_timeout).await?;
    ClientSecurity::default().secure(socket, &place.0).await.map_err(io::Error::other)
}

/// Warns if a certificate or a login was refused. Every link tries again and again, so not each time.
pub(super) fn report_refusal((host, port): &Address, error: &ConnectError) {
    static REPORTED: Mutex<Option<Instant>> = Mutex::new(None);
    let mut reported = REPORTED.lock();
    if error.is_authentication() && reported.is_none_or(|at| at.elapsed() >= REPORT_EVERY) {
        *reported = Some(Instant::now());
        tracing::warn!("no secure connection to the node at {host}:{port}: {error}");
    }
}

async fn connect((host, port): &Address, timeout: Duration) -> io::Result<TcpStream> {
    let connecting = TcpStream::connect((host.as_str(), *port));
    let stream = tokio::time::timeout(timeout, connecting)
        .await
        .map_err(|_| io::Error::from(io::ErrorKind::TimedOut))??;
    stream.set_nodelay(true)?;
    Ok(stream)
}
