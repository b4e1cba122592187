//! A request's body, which has to come in time.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use futures_util::{StreamExt, stream};
use hyper::body::{Body as _, Incoming};
use parking_lot::Mutex;
use tokio::time::{Instant, timeout_at};

use crate::state::State;

/// The client began to send a body and did not go on.
#[derive(Debug, thiserror::Error)]
#[error("the request's body did not arrive within {0:?}")]
struct BodyTimeout(Duration);

/// When a request's body must be complete. Every request has it among its extensions.
#[derive(Clone, Debug)]
pub struct BodyDeadline {
    end: Arc<Mutex<Instant>>,
    timeout: Duration,
}

impl BodyDeadline {
    pub(crate) fn after(timeout: Duration) -> BodyDeadline {
        BodyDeadline { end: Arc::new(Mutex::new(Instant::now() + timeout)), timeout }
    }

    /// Gives the client the whole time again: for a body that is a stream of messages, after each of them.
    pub fn renew(&self) {
        *self.end.lock() = Instant::now() + self.timeout;
    }
}

/// `body`, which fails when it is not complete at its `deadline`. The connection's `state` says while it is waited for.
pub(crate) fn in_time(body: Incoming, deadline: BodyDeadline, state: State) -> Body {
    if body.is_end_stream() {
        return Body::empty();
    }
    let chunks = Body::new(body).into_data_stream();
    Body::from_stream(stream::unfold(
        (chunks, state, deadline),
        |(mut chunks, state, deadline)| async move {
            let (end, timeout) = (*deadline.end.lock(), deadline.timeout);
            let next = {
                let _receiving = state.receiving();
                match timeout_at(end, chunks.next()).await {
                    Ok(next) => next?,
                    Err(_) => Err(axum::Error::new(BodyTimeout(timeout))),
                }
            };
            Some((next, (chunks, state, deadline)))
        },
    ))
}
