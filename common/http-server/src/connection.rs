//! Serves the requests of one connection sequentially.

use std::convert::Infallible;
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
use crate::tls::Caller;

/// Serves `stream` until the client disconnects or `shutdown` fires.
pub(crate) async fn serve(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    caller: Option<Caller>,
    router: Router,
    request_timeout: Duration,
    state: State,
    shutdown: CancellationToken,
) {
    let stream = Stream::new(stream, state.clone(), request_timeout);
    let unwritten = stream.unwritten.clone();
    let handle = service_fn(move |mut request: Request<Incoming>| {
        if let Some(caller) = &caller {
            request.extensions_mut().insert(caller.clone());
        }
        let deadline = BodyDeadline::after(request_timeout);
        request.extensions_mut().insert(deadline.clone());
        let (mut router, state, unwritten) = (router.clone(), state.clone(), unwritten.clone());
        async move {
            let _handling = state.handling();
            let whole = |sent| body::in_time(sent, deadline, state.clone());
            let Ok(mut response) = router.call(request.map(whole)).await;
            unwritten.begin(&mut response);
            Ok::<_, Infallible>(response)
        }
    });
    let mut connection = pin!(
        http1::Builder::new()
            .timer(TokioTimer::new())
            .header_read_timeout(request_timeout)
            .serve_connection(TokioIo::new(stream), handle)
    );
    let ended = tokio::select! {
        ended = connection.as_mut() => ended,
        () = shutdown.cancelled() => {
            connection.as_mut().graceful_shutdown();
            connection.await
        }
    };
    if let Err(error) = ended {
        tracing::debug!(%error, "an HTTP connection ended");
    }
}
