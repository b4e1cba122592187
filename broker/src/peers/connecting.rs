//! Connects to a peer that has several candidate addresses.

use std::io;
use std::time::Duration;

use parking_lot::Mutex;
use protocol::frame;
use protocol::messages::ApiVersionsRequest;
use quorum::places::Address;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use transport::{ClientSecurity, ConnectError};

use super::{LinkSecurity, PeerError, PeerSettings};
use crate::platform::{Instant, Stream, secure};

/// Delay before also trying the next address, since a dead host sends no error.
const CONNECTION_ATTEMPT_DELAY: Duration = Duration::from_millis(250);
/// Longest wait for TLS and the login.
const SECURE_TIMEOUT: Duration = Duration::from_secs(10);
/// Minimum interval between warnings that peers reject this node.
const WARN_INTERVAL: Duration = Duration::from_secs(10);

/// An authenticated connection, and the lifetime of its session.
type Secured = (Stream, Option<Duration>);

/// Connects to the first reachable address, calling `on_failure` for unreachable ones. Returns the
/// first address's error, or `None` if there are no addresses.
pub(super) async fn connect_to_any(
    addresses: Vec<Address>,
    settings: &PeerSettings,
    on_failure: impl Fn(&Address),
) -> Option<Result<(Address, Secured), PeerError>> {
    let mut addresses = addresses.into_iter();
    let first = addresses.next()?;
    let mut first_error = None;
    let mut attempts = JoinSet::new();
    attempts.spawn(attempt(first.clone(), settings.clone()));
    loop {
        match tokio::time::timeout(CONNECTION_ATTEMPT_DELAY, attempts.join_next()).await {
            Ok(Some(Ok((address, Ok(stream))))) => return Some(Ok((address, stream))),
            Ok(Some(Ok((address, Err(error))))) => {
                on_failure(&address);
                if address == first {
                    first_error = Some(error);
                }
            }
            // Nothing yet.
            _ => {}
        }
        match addresses.next() {
            Some(next) => drop(attempts.spawn(attempt(next, settings.clone()))),
            None if attempts.is_empty() => break,
            None => {}
        }
    }
    let source = first_error.unwrap_or_else(|| io::ErrorKind::TimedOut.into());
    Some(Err(PeerError::Connect { address: format!("{}:{}", first.0, first.1), source }))
}

async fn attempt(address: Address, settings: PeerSettings) -> (Address, io::Result<Secured>) {
    let secured = connect_securely(&address, &settings.security, settings.connect_timeout).await;
    (address, secured)
}

async fn connect_securely(
    address: &Address,
    link: &LinkSecurity,
    connect_timeout: Duration,
) -> io::Result<Secured> {
    let security = link.client.as_ref().map_err(|reason| io::Error::other(reason.clone()))?;
    let socket = connect(address, connect_timeout).await?;
    let securing = async {
        let mut secured = secure(security, socket, &address.0).await?;
        if link.allows_plaintext {
            probe_api_versions(&mut secured.0).await?;
        }
        Ok::<_, ConnectError>(secured)
    };
    let error = match tokio::time::timeout(SECURE_TIMEOUT, securing).await {
        Ok(Ok(secured)) => return Ok(secured),
        Ok(Err(error)) => error,
        Err(_) => ConnectError::Io(io::ErrorKind::TimedOut.into()),
    };
    warn_about_auth_failure(address, &error);
    if !link.allows_plaintext {
        return Err(io::Error::other(error));
    }
    let socket = connect(address, connect_timeout).await?;
    secure(&ClientSecurity::default(), socket, &address.0).await.map_err(io::Error::other)
}

/// Sends ApiVersions, since TLS 1.3 reports a rejected client certificate only on the first read.
async fn probe_api_versions(stream: &mut Stream) -> io::Result<()> {
    let request = frame::encode_request(0, None, 0, &ApiVersionsRequest::default());
    stream.write_all(&request.map_err(io::Error::other)?).await?;
    stream.flush().await?;
    let len = u64::from(stream.read_u32().await?);
    let read = tokio::io::copy(&mut stream.take(len), &mut tokio::io::sink()).await?;
    if read == len { Ok(()) } else { Err(io::ErrorKind::UnexpectedEof.into()) }
}

/// Logs a rejected certificate or login. Rate-limited, because every link keeps retrying.
pub(super) fn warn_about_auth_failure((host, port): &Address, error: &ConnectError) {
    static REPORTED: Mutex<Option<Instant>> = Mutex::new(None);
    if !error.is_authentication() {
        return;
    }
    let mut reported = REPORTED.lock();
    if reported.is_none_or(|at| at.elapsed() >= WARN_INTERVAL) {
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

#[cfg(test)]
mod tests {
    use broker_testing::certificates::{Authority, with};
    use tokio::net::TcpListener;
    use transport::SecurityProtocol;
    use transport::tls::Acceptor;

    use super::*;

    #[tokio::test]
    async fn falls_back_when_certificate_is_rejected() {
        let ours = Authority::new("ours");
        let keys = [("ssl.client.auth", "required"), ("ssl.allow.plaintext", "true")];
        let acceptor = Acceptor::new(&with(ours.server("a").inline(), &keys)).unwrap();
        let foreign = with(Authority::new("theirs").client("b").trusting(&ours).inline(), &keys);
        let link = LinkSecurity::new(("SSL", SecurityProtocol::Ssl), &foreign, "");
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = ("127.0.0.1".to_owned(), listener.local_addr().unwrap().port());
        let rejecting = async { acceptor.accept(listener.accept().await.unwrap().0).await };
        let both =
            async { tokio::join!(rejecting, connect_securely(&address, &link, SECURE_TIMEOUT)) };
        let (accepted, secured) = tokio::time::timeout(6 * SECURE_TIMEOUT, both).await.unwrap();
        assert!(accepted.is_err() && secured.unwrap().0.as_plain().is_some());
    }
}
