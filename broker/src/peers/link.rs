//! A peer connection that is opened on demand, runs in a dedicated task and reconnects.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use backoff::Backoff;
use protocol::{Request, frame};
use tokio::sync::{Mutex, mpsc, oneshot};
use tokio::time::{Instant, timeout_at};
use tokio_util::sync::CancellationToken;

use super::connecting::{connect_to_any, report_refusal};
use super::exchange::{Outgoing, serve};
use super::{Address, Channel, MAX_BACKOFF, PeerError, Peers, Place};

/// First pause after a failed attempt to connect; it doubles with each.
const MIN_BACKOFF: Duration = Duration::from_millis(20);
/// Capacity of the request queue. Callers wait when it is full.
const QUEUE: usize = 64;

/// The connection to a peer.
#[derive(Debug)]
pub(super) struct Link {
    node: i32,
    channel: Channel,
    /// Held while connecting, so that concurrent callers share one connection.
    state: Mutex<State>,
    /// Cancelled when the peer moves or leaves, which fails in-flight calls.
    gone: CancellationToken,
    /// Connection attempts since the last success.
    attempts: AtomicU32,
    newest: parking_lot::Mutex<Option<Connection>>,
}

#[derive(Debug, Default)]
struct State {
    next_correlation_id: i32,
    retry_at: Option<Instant>,
}

/// A connection's address, request queue and cancellation token.
#[derive(Debug, Clone)]
struct Connection {
    place: Place,
    requests: mpsc::Sender<Outgoing>,
    end: CancellationToken,
    /// When to stop using the connection because its SASL session is about to expire.
    renew_at: Option<Instant>,
}

impl Link {
    pub(super) fn new(node: i32, channel: Channel) -> Self {
        Self {
            node,
            channel,
            state: Mutex::default(),
            gone: CancellationToken::new(),
            attempts: AtomicU32::new(0),
            newest: parking_lot::Mutex::default(),
        }
    }

    /// Ends the connection and all calls on it.
    pub(super) fn close(&self) {
        self.gone.cancel();
    }

    /// Returns the address of the latest connection.
    pub(super) fn place(&self) -> Option<Place> {
        self.newest.lock().as_ref().map(|connection| Arc::clone(&connection.place))
    }

    /// Resets the backoff and address rotation after a response.
    pub(super) fn reset_attempts(&self) {
        self.attempts.store(0, Ordering::Relaxed);
    }

    /// Closes the connection after the wrong node responded. The next one tries another address.
    pub(super) fn leave(&self, place: &Address) {
        let newest = self.newest.lock();
        if let Some(connection) = newest.as_ref().filter(|of| *of.place == *place) {
            connection.end.cancel();
        }
    }

    pub(super) async fn call<R: Request>(
        &self,
        peers: &Peers,
        version: i16,
        request: &R,
        deadline: Instant,
    ) -> Result<(R::Response, Place), PeerError> {
        let (answer, answered) = oneshot::channel();
        let connected = timeout_at(deadline, self.connected(peers));
        let (connection, correlation_id) = connected.await.map_err(|_| PeerError::TimedOut)??;
        let client_id = Some(&*peers.settings.client_id);
        let frame = frame::encode_request(correlation_id, client_id, version, request)?;
        let outgoing = Outgoing { correlation_id, frame, answer };
        let sent = timeout_at(deadline, connection.requests.send(outgoing));
        let sent = sent.await.map_err(|_| PeerError::TimedOut)?;
        sent.map_err(|_| PeerError::Closed)?;
        match timeout_at(deadline, answered).await {
            Ok(Ok(frame)) => Ok((frame::decode_response::<R>(frame, version)?.1, connection.place)),
            Ok(Err(_)) => Err(PeerError::Closed),
            Err(_) => {
                connection.end.cancel();
                Err(PeerError::TimedOut)
            }
        }
    }

    /// The connection, made if there is none, and the correlation id for the next request on it.
    async fn connected(&self, peers: &Peers) -> Result<(Connection, i32), PeerError> {
        let state = &mut *self.state.lock().await;
        state.next_correlation_id = state.next_correlation_id.wrapping_add(1);
        let correlation_id = state.next_correlation_id;
        let usable = |c: &Connection| {
            let is_due = c.renew_at.is_some_and(|at| at <= Instant::now());
            !c.requests.is_closed() && !c.end.is_cancelled() && !is_due
        };
        if let Some(connection) = self.newest.lock().clone().filter(usable) {
            return Ok((connection, correlation_id));
        }
        if let Some(at) = state.retry_at {
            tokio::time::sleep_until(at).await;
        }
        // Count the attempt first, so that backoff and rotation advance even if it is cancelled.
        let attempt = self.attempts.fetch_add(1, Ordering::Relaxed);
        let backoff = Backoff::new(MIN_BACKOFF, MAX_BACKOFF).delay(attempt);
        state.retry_at = Some(Instant::now() + backoff);
        let places = peers.places(self.node, self.channel, attempt);
        let connected = connect_to_any(places, &peers.settings, |place| {
            peers.failed(self.node, place);
        });
        let (place, secured) = connected.await.ok_or(PeerError::Unknown(self.node))??;
        // Leave a margin for queued requests.
        let renew_at =
            secured.session_lifetime.and_then(|time| Instant::now().checked_add(time / 4 * 3));
        let stream = secured.stream;
        if let Ok(address) = stream.tcp().peer_addr() {
            peers.note_reached(address.ip());
        }
        let place = Arc::new(place);
        if !self.channel.names_answering_node() {
            self.reset_attempts();
        }
        let (sender, requests) = mpsc::channel(QUEUE);
        let end = self.gone.child_token();
        let connection =
            Connection { place: Arc::clone(&place), requests: sender, end: end.clone(), renew_at };
        let max_frame_bytes = peers.settings.max_frame_bytes;
        tokio::spawn(async move {
            let serving = serve(stream, requests, max_frame_bytes);
            if let Some(Err(error)) = end.run_until_cancelled(serving).await {
                // TLS 1.3 reports a rejected client certificate on the first read.
                report_refusal(&place, &error.into());
            }
        });
        *self.newest.lock() = Some(connection.clone());
        Ok((connection, correlation_id))
    }
}
