//! Serves the requests of one connection sequentially.

use std::pin::pin;
use std::time::Duration;

use axum::Router;
use hyper::Request;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_util::sync::CancellationToken;
use tower::Service;

use crate::body::{self, BodyDeadline};
use crate::state::State;
use crate::stream::Stream;
use crate::tls::Peer;

/// Serves `stream` until the client disconnects or `shutdown` fires.
pub(crate) async fn serve(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    peer: Option<Peer>,
    router: Router,
    request_timeout: Duration,
    state: State,
    shutdown: CancellationToken,
) {
    let stream = Stream::new(stream, state.clone(), request_timeout);
    let pending_receipt = stream.pending_receipt.clone();
    let handle = service_fn(move |mut request: Request<Incoming>| {
        if let Some(peer) = &peer {
            request.extensions_mut().insert(peer.clone());
        }
        let deadline = BodyDeadline::after(request_timeout);
        request.extensions_mut().insert(deadline.clone());
        let mut router = router.clone();
        let state = state.clone();
        let pending_receipt = pending_receipt.clone();
        async move {
            let _handling = state.handling();
            let with_deadline = |incoming| body::with_deadline(incoming, deadline, state.clone());
            let Ok(mut response) = router.call(request.map(with_deadline)).await;
            pending_receipt.begin(&mut response);
            Ok::<_, !>(response)
        }
    });
    let mut connection = pin!(
        http1::Builder::new()
            .timer(TokioTimer::new())
            .header_read_timeout(request_timeout)
            .serve_connection(TokioIo::new(stream), handle)
    );
    let result = tokio::select! {
        result = connection.as_mut() => result,
        () = shutdown.cancelled() => {
            connection.as_mut().graceful_shutdown();
            connection.await
        }
    };
    if let Err(error) = result {
        tracing::debug!(%error, "an HTTP connection ended");
    }
}
