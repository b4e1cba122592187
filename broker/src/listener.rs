//! Accepts connections and gives each a task.
//!
//! * [`limits`]: how many there may be.
//! * [`addresses`]: the addresses with limits of their own.

mod addresses;
mod checks;
mod layout;
mod limits;
mod listeners;
mod opening;
mod socket;
mod syntax;

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::connection::{self, CloseReason, Limits, Service};
use crate::metrics::Metrics;
use crate::session::{Identity, Session};

use addresses::Addresses;
use limits::{Admission, Caller, Connections};

pub(crate) use limits::ConnectionLimits;
pub(crate) use listeners::{Listener, Listeners};
pub use opening::listen_address;
pub(crate) use opening::open;
pub use socket::ListenError;
pub(crate) use socket::bind;

type Properties = std::collections::BTreeMap<String, String>;

/// How often it is looked whether a further connection may be accepted, as long as none ends: limits change.
const ROOM_INTERVAL: Duration = Duration::from_millis(100);

/// Pause after an accept that failed for want of descriptors or memory: trying at once again would only burn CPU.
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(100);

/// The connections that are open. The listener is notified when one ends.
#[derive(Debug, Default)]
pub(crate) struct Open {
    connections: Mutex<Connections>,
    ended: Notify,
}

/// An open connection, until it is dropped.
struct Slot {
    open: Arc<Open>,
    ip: IpAddr,
}

impl Drop for Slot {
    fn drop(&mut self) {
        self.open.connections.lock().ended(self.ip);
        self.open.ended.notify_one();
    }
}

/// Accepts until `shutdown`; connections run in `tasks`.
pub(crate) async fn accept<S: Service>(
    (socket, listener): (TcpListener, Listener),
    open: Arc<Open>,
    service: Arc<S>,
    limits: Limits,
    metrics: Arc<Metrics>,
    tasks: TaskTracker,
    shutdown: CancellationToken,
) {
    let begun = Instant::now();
    let now_us = || u64::try_from(begun.elapsed().as_micros()).unwrap_or(u64::MAX);
    let mut addresses = Addresses::default();
    loop {
        while !open.connections.lock().has_room(&service.connection_limits()) {
            tokio::select! {
                () = open.ended.notified() => {}
                () = tokio::time::sleep(ROOM_INTERVAL) => {}
                () = shutdown.cancelled() => return,
            }
        }
        let accepted = tokio::select! {
            accepted = socket.accept() => accepted,
            () = shutdown.cancelled() => return,
        };
        let (stream, peer) = match accepted {
            Ok(accepted) => accepted,
            Err(error) => {
                tracing::warn!(%error, "failed to accept a connection");
                tokio::time::sleep(ACCEPT_RETRY_DELAY).await;
                continue;
            }
        };
        let allowed = service.connection_limits();
        addresses.read(&allowed.overrides).await;
        let ip = peer.ip().to_canonical();
        let caller =
            Caller { ip, most: addresses.most(ip, allowed.per_ip), is_node: service.is_node(ip) };
        let admission = open.connections.lock().admit(caller, &allowed, now_us());
        let wait = match admission {
            Admission::Served { wait_us } => Duration::from_micros(wait_us),
            Admission::Refused { is_to_be_reported } => {
                if is_to_be_reported {
                    tracing::warn!(%ip, "refused a connection: there are as many as max.connections, max.connections.per.ip or max.connection.creation.rate allow");
                }
                service.refused();
                continue;
            }
        };
        let slot = Slot { open: Arc::clone(&open), ip };
        let (service, metrics, shutdown) =
            (Arc::clone(&service), Arc::clone(&metrics), shutdown.clone());
        let identity = Identity::anonymous(listener.name.clone(), listener.protocol, peer);
        tasks.spawn(async move {
            if let Some(hold) = service.connection_refusal(ip) {
                service.refused();
                _ = shutdown.run_until_cancelled(tokio::time::sleep(hold)).await;
                return;
            }
            if !wait.is_zero() {
                _ = shutdown.run_until_cancelled(tokio::time::sleep(wait)).await;
            }
            metrics.connections.inc();
            let reason = run(stream, identity, &service, limits, &shutdown).await;
            metrics.connections.dec();
            log_end(peer, &reason);
            drop(slot);
        });
    }
}

async fn run<S: Service>(
    stream: TcpStream,
    identity: Identity,
    service: &Arc<S>,
    limits: Limits,
    shutdown: &CancellationToken,
) -> CloseReason {
    // Responses are whole when they are written: waiting for more to send would only delay them.
    if let Err(error) = stream.set_nodelay(true) {
        return CloseReason::Io(error);
    }
    connection::serve(stream, Session::new(identity), service, limits, shutdown).await
}

/// Clients come and go; only what a person may want to look into is above debug level.
fn log_end(peer: SocketAddr, reason: &CloseReason) {
    match reason {
        CloseReason::FrameLength { .. }
        | CloseReason::Malformed(_)
        | CloseReason::NotServed { .. } => tracing::info!(%peer, "closed a connection: {reason}"),
        CloseReason::Response(_) => tracing::error!(%peer, "closed a connection: {reason}"),
        _ => tracing::debug!(%peer, "connection ended: {reason}"),
    }
}
