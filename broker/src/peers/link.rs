//! A peer connection that is opened on demand, runs in a dedicated task and reconnects.

use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use backoff::Backoff;
use protocol::{Request, frame};
use tokio::sync::{Mutex, mpsc, oneshot};
use tokio::time::{Instant, timeout_at};
use tokio_util::sync::CancellationToken;

use super::connecting::{connect_to_any, warn_about_auth_failure};
use super::exchange::{Outgoing, serve};
use super::{Address, Channel, Inner, MAX_BACKOFF, PeerAddress, PeerError, PeerSettings, Peers};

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
    state: Arc<Mutex<State>>,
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
            state: Arc::default(),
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
        self: &Arc<Self>,
        peers: &Peers,
        version: i16,
        request: &R,
        deadline: Instant,
    ) -> Result<(R::Response, PeerAddress), PeerError> {
        let (reply_to, response) = oneshot::channel();
        let started = Instant::now();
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
        // If connecting has used most of the time, a timeout does not show that the peer is stalled.
        let was_sent_early =
            started.elapsed() <= deadline.saturating_duration_since(Instant::now());
        match timeout_at(deadline, response).await {
            Ok(Ok(frame)) => {
                if let Some(guard) = close_on_drop {
                    guard.disarm();
                }
                Ok((frame::decode_response::<R>(frame, version)?.1, connection.address))
            }
            Ok(Err(_)) => Err(PeerError::Closed),
            Err(_) => {
                if was_sent_early {
                    connection.end.cancel();
                }
                Err(PeerError::TimedOut)
            }
        }
    }

    /// Returns the connection, which it opens if necessary, and the next correlation id.
    async fn connected(self: &Arc<Self>, peers: &Peers) -> Result<(Connection, i32), PeerError> {
        let mut state = Arc::clone(&self.state).lock_owned().await;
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
        let attempt = self.attempts.fetch_add(1, Ordering::Relaxed);
        let backoff = Backoff::new(MIN_BACKOFF, MAX_BACKOFF).delay(attempt);
        state.retry_at = Some(Instant::now() + backoff);
        let addresses = peers.addresses(self.node, self.channel, attempt);
        let pool = Arc::downgrade(&peers.inner);
        let connecting = Arc::clone(self).connect(addresses, peers.settings.clone(), pool);
        // The task keeps the lock and continues if this call times out. Otherwise a handshake that
        // takes longer than each call's timeout would never complete.
        let task = tokio::spawn(async move { (connecting.await, state) });
        let (connection, _state) = task.await.map_err(|_| PeerError::Closed)?;
        Ok((connection?, correlation_id))
    }

    /// Opens a connection to one of `addresses`, and makes it the current one.
    async fn connect(
        self: Arc<Self>,
        addresses: Vec<Address>,
        settings: PeerSettings,
        pool: Weak<parking_lot::Mutex<Inner>>,
    ) -> Result<Connection, PeerError> {
        let connected = connect_to_any(addresses, &settings, |address| {
            if let Some(pool) = pool.upgrade() {
                pool.lock().addresses.failed(self.node, address);
            }
        });
        let (address, (stream, lifetime)) =
            connected.await.ok_or(PeerError::Unknown(self.node))??;
        // Leave a margin for queued requests.
        let renew_at = lifetime.and_then(|time| Instant::now().checked_add(time / 4 * 3));
        if let Ok(peer_addr) = stream.tcp().peer_addr()
            && let Some(pool) = pool.upgrade()
        {
            pool.lock().node_ips.insert(peer_addr.ip());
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
        tokio::spawn(async move {
            let serving = serve(stream, requests, settings.max_frame_bytes);
            if let Some(Err(error)) = end.run_until_cancelled(serving).await {
                // TLS 1.3 reports a rejected client certificate on the first read.
                warn_about_auth_failure(&address, &error.into());
            }
        });
        *self.current.lock() = Some(connection.clone());
        Ok(connection)
    }
}
