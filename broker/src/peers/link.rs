//! A peer connection that is opened on demand, runs in a dedicated task and reconnects.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use backoff::Backoff;
use protocol::{Request, frame};
use tokio::sync::{Mutex, mpsc, oneshot};
use tokio::time::{Instant, timeout_at};
use tokio_util::sync::CancellationToken;

use super::connecting::{connect_to_any, warn_about_auth_failure};
use super::exchange::{Outgoing, serve};
use super::{Address, Channel, MAX_BACKOFF, PeerAddress, PeerError, Peers};

/// First pause after a failed attempt to connect; it doubles with each.
const MIN_BACKOFF: Duration = Duration::from_millis(20);
/// Capacity of the request queue. Callers wait when it is full.
const QUEUE_CAPACITY: usize = 64;

/// The connection to a peer.
#[derive(Debug)]
pub(super) struct Link {
    node: i32,
    channel: Channel,
    /// Held while connecting, so that concurrent callers share one connection.
    state: Mutex<State>,
    /// Cancelled when the peer moves or leaves, which fails in-flight calls.
    closed: CancellationToken,
    /// Connection attempts since the last success.
    attempts: AtomicU32,
    current: parking_lot::Mutex<Option<Connection>>,
}

#[derive(Debug, Default)]
struct State {
    next_correlation_id: i32,
    retry_at: Option<Instant>,
}

/// A connection's address, request queue and cancellation token.
#[derive(Debug, Clone)]
struct Connection {
    address: PeerAddress,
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
            closed: CancellationToken::new(),
            attempts: AtomicU32::new(0),
            current: parking_lot::Mutex::default(),
        }
    }

    /// Ends the connection and all calls on it.
    pub(super) fn close(&self) {
        self.closed.cancel();
    }

    /// Returns the address of the latest connection.
    pub(super) fn address(&self) -> Option<PeerAddress> {
        self.current.lock().as_ref().map(|connection| Arc::clone(&connection.address))
    }

    /// Resets the backoff and address rotation after a response.
    pub(super) fn reset_attempts(&self) {
        self.attempts.store(0, Ordering::Relaxed);
    }

    /// Closes the connection after the wrong node responded. The next one tries another address.
    pub(super) fn disconnect_from(&self, address: &Address) {
        let current = self.current.lock();
        if let Some(connection) =
            current.as_ref().filter(|connection| *connection.address == *address)
        {
            connection.end.cancel();
        }
    }

    pub(super) async fn call<R: Request>(
        &self,
        peers: &Peers,
        version: i16,
        request: &R,
        deadline: Instant,
    ) -> Result<(R::Response, PeerAddress), PeerError> {
        let (reply_to, response) = oneshot::channel();
        let connected = timeout_at(deadline, self.connected(peers));
        let (connection, correlation_id) = connected.await.map_err(|_| PeerError::TimedOut)??;
        let client_id = Some(&*peers.settings.client_id);
        let frame = frame::encode_request(correlation_id, client_id, version, request)?;
        let outgoing = Outgoing { correlation_id, frame, reply_to };
        // Leaders rely on a connection having at most one unanswered request with markers, also if the
        // caller stops waiting.
        let close_on_drop =
            (self.channel == Channel::Markers).then(|| connection.end.clone().drop_guard());
        let sent = timeout_at(deadline, connection.requests.send(outgoing));
        let sent = sent.await.map_err(|_| PeerError::TimedOut)?;
        sent.map_err(|_| PeerError::Closed)?;
        match timeout_at(deadline, response).await {
            Ok(Ok(frame)) => {
                if let Some(guard) = close_on_drop {
                    guard.disarm();
                }
                Ok((frame::decode_response::<R>(frame, version)?.1, connection.address))
            }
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
        let is_usable = |c: &Connection| {
            let is_due = c.renew_at.is_some_and(|at| at <= Instant::now());
            !c.requests.is_closed() && !c.end.is_cancelled() && !is_due
        };
        if let Some(connection) = self.current.lock().clone().filter(is_usable) {
            return Ok((connection, correlation_id));
        }
        if let Some(at) = state.retry_at {
            tokio::time::sleep_until(at).await;
        }
        // Count the attempt first, so that backoff and rotation advance even if it is cancelled.
        let attempt = self.attempts.fetch_add(1, Ordering::Relaxed);
        let backoff = Backoff::new(MIN_BACKOFF, MAX_BACKOFF).delay(attempt);
        state.retry_at = Some(Instant::now() + backoff);
        let addresses = peers.addresses(self.node, self.channel, attempt);
        let connected = connect_to_any(addresses, &peers.settings, |address| {
            peers.record_failure(self.node, address);
        });
        let (address, (stream, lifetime)) =
            connected.await.ok_or(PeerError::Unknown(self.node))??;
        // Leave a margin for queued requests.
        let renew_at = lifetime.and_then(|time| Instant::now().checked_add(time / 4 * 3));
        if let Ok(peer_addr) = stream.tcp().peer_addr() {
            peers.record_node_ip(peer_addr.ip());
        }
        let address = Arc::new(address);
        if !self.channel.identifies_responder() {
            self.reset_attempts();
        }
        let (sender, requests) = mpsc::channel(QUEUE_CAPACITY);
        let end = self.closed.child_token();
        let connection = Connection {
            address: Arc::clone(&address),
            requests: sender,
            end: end.clone(),
            renew_at,
        };
        let max_frame_bytes = peers.settings.max_frame_bytes;
        tokio::spawn(async move {
            let serving = serve(stream, requests, max_frame_bytes);
            if let Some(Err(error)) = end.run_until_cancelled(serving).await {
                // TLS 1.3 reports a rejected client certificate on the first read.
                warn_about_auth_failure(&address, &error.into());
            }
        });
        *self.current.lock() = Some(connection.clone());
        Ok((connection, correlation_id))
    }
}
