//! Accepts connections, and makes room for them.

use std::future::{Future, ready};
use std::io;
use std::time::Duration;

use axum::Router;
use futures_util::TryFutureExt as _;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use crate::Limits;
use crate::connection;
use crate::connections::Connections;
use crate::tls::Caller;

/// Pause after an accept that failed for want of descriptors or memory: trying at once again would only burn CPU.
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(100);

/// Serves `router` on `listener` until `shutdown`; then it returns when the requests that are being handled are answered.
pub async fn serve(
    listener: TcpListener,
    router: Router,
    limits: Limits,
    shutdown: CancellationToken,
) {
    serve_secured(listener, |stream| ready(Ok(stream)), router, limits, shutdown).await;
}

/// As [`serve`], over what `handshake` makes of each connection, such as TLS. A handshake may take as long as a request's
/// header, and its connection counts.
pub async fn serve_secured<S, H>(
    listener: TcpListener,
    handshake: impl Fn(TcpStream) -> H,
    router: Router,
    limits: Limits,
    shutdown: CancellationToken,
) where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    H: Future<Output = io::Result<S>> + Send + 'static,
{
    let handshake = move |stream| handshake(stream).map_ok(|stream| (stream, None));
    accept_all(listener, handshake, router, limits, shutdown).await;
}

/// As [`serve_secured`]. The requests of a connection carry the [`Caller`] that its handshake names.
pub(crate) async fn accept_all<S, H>(
    listener: TcpListener,
    handshake: impl Fn(TcpStream) -> H,
    router: Router,
    limits: Limits,
    shutdown: CancellationToken,
) where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    H: Future<Output = io::Result<(S, Option<Caller>)>> + Send + 'static,
{
    let mut connections = Connections::default();
    while let Some(accepted) = shutdown.run_until_cancelled(listener.accept()).await {
        let stream = match accepted {
            Ok((stream, _)) => stream,
            Err(error) => {
                tracing::warn!(%error, "failed to accept an HTTP connection");
                tokio::time::sleep(ACCEPT_RETRY_DELAY).await;
                continue;
            }
        };
        if shutdown.run_until_cancelled(connections.make_room(limits.connections)).await.is_none() {
            break;
        }
        // The parts of a streamed answer must not wait for acknowledgements. Without it they are only slower.
        let _ = stream.set_nodelay(true);
        let secured = timeout(limits.request_timeout, handshake(stream));
        let (router, shutdown) = (router.clone(), shutdown.clone());
        connections.add(|state| async move {
            match shutdown.run_until_cancelled(secured).await {
                Some(Ok(Ok((stream, caller)))) => {
                    let timeout = limits.request_timeout;
                    connection::serve(stream, caller, router, timeout, state, shutdown).await;
                }
                Some(Ok(Err(error))) => tracing::debug!(%error, "a handshake failed"),
                Some(Err(_)) => tracing::debug!("a handshake took too long"),
                None => {}
            }
        });
    }
    drop(listener);
    connections.end().await;
}
