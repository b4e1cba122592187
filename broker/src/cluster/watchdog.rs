//! Notices dead brokers before their sessions end.
//!
//! The active controller keeps an idle connection to every unfenced broker. When a process dies its machine closes the
//! connection, and refuses the next one: then nobody listens there, and the broker is fenced at once instead of after
//! `broker.session.timeout.ms`. Anything else (no answer, a connection that works again, an address that this node has
//! never reached) says nothing, and the session decides. Fencing a broker that lives after all costs it its leaderships for a heartbeat, no record.

use std::collections::HashMap;
use std::io::ErrorKind;
use std::sync::Arc;
use std::time::Duration;

use quorum::controller::FenceDeadBrokers;
use tokio::io::AsyncReadExt;
use tokio::net::TcpStream;
use tokio::task::{JoinError, JoinSet};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::Cluster;

/// How often the set of watched brokers is compared with the metadata.
const INTERVAL: Duration = Duration::from_millis(250);
/// Longest wait for a connection; what takes longer says nothing.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
/// A process that restarts may be refused for a moment although it is alive: two refusals in a row, so far apart, count. Brokers that die
/// together are all suspected by then, asked again together and fenced together: else one would be elected in place of another.
const REFUSED_AGAIN: Duration = Duration::from_millis(50);

/// A registration that is watched.
type Watched = (i32, i64);

/// A broker whose connection has ended.
struct Ended {
    of: Watched,
    host: String,
    port: u16,
    /// Whether it has refused the next connection.
    is_suspect: bool,
}

/// Runs until `stop`; watches nobody while another node leads.
pub(crate) async fn run(cluster: Arc<Cluster>, stop: CancellationToken) {
    stop.run_until_cancelled(forever(&cluster)).await;
}

async fn forever(cluster: &Cluster) {
    let mut watches: JoinSet<Ended> = JoinSet::new();
    let mut watched: HashMap<Watched, tokio::task::AbortHandle> = HashMap::new();
    let mut leader = cluster.quorum.leader_changes();
    loop {
        tokio::select! {
            () = sleep(INTERVAL) => {}
            Ok(()) = leader.changed() => {}
            Some(ended) = watches.join_next() => {
                let ended = with_others(ended, &mut watches).await;
                watched.retain(|of, _| ended.iter().all(|ended| ended.of != *of));
                fence(cluster, dead(ended).await).await;
            }
        }
        let image = cluster.image();
        let leads = cluster.quorum.leads();
        watched.retain(|(id, epoch), watch| {
            let there = image.broker(*id).is_some_and(|b| b.epoch == *epoch && !b.fenced);
            if !(there && leads) {
                watch.abort();
            }
            there && leads
        });
        for other in image.brokers().filter(|b| leads && !b.fenced) {
            let of = (other.id, other.epoch);
            if other.id == cluster.node_id || watched.contains_key(&of) {
                continue;
            }
            let (host, port) = (other.host.to_string(), other.port);
            let reached = cluster.peers.has_reached(other.id);
            let watch = watches.spawn(async move {
                let is_suspect = refuses_next(&host, port, reached).await;
                Ended { of, host, port, is_suspect }
            });
            watched.insert(of, watch);
        }
    }
}

/// Returns when the connection has ended: true if the next one is refused. `reached`: somebody listened there before.
async fn refuses_next(host: &str, port: u16, reached: bool) -> bool {
    match timeout(CONNECT_TIMEOUT, TcpStream::connect((host, port))).await {
        Ok(Ok(mut stream)) => {
            // A broker says nothing by itself: what comes is the end.
            let mut byte = [0_u8; 1];
            if stream.read(&mut byte).await.is_ok_and(|bytes| bytes > 0) {
                return false;
            }
        }
        // It died before this controller became the active one, perhaps as the one before.
        Ok(Err(error)) if reached && error.kind() == ErrorKind::ConnectionRefused => {}
        _ => {
            sleep(CONNECT_TIMEOUT).await;
            return false;
        }
    }
    refuses(host, port).await
}

/// A broker whose connection has ended, with those that end while it is suspected. Nobody when the watch was cancelled.
async fn with_others(first: Result<Ended, JoinError>, watches: &mut JoinSet<Ended>) -> Vec<Ended> {
    let mut ended: Vec<Ended> = first.into_iter().collect();
    if ended.iter().any(|ended| ended.is_suspect) {
        sleep(REFUSED_AGAIN).await;
    }
    while let Some(other) = watches.try_join_next() {
        ended.extend(other);
    }
    ended
}

/// Those that refuse a connection once more.
async fn dead(ended: Vec<Ended>) -> Vec<Watched> {
    let suspects = ended.into_iter().filter(|ended| ended.is_suspect);
    let verdicts = suspects
        .map(|ended| async move { refuses(&ended.host, ended.port).await.then_some(ended.of) });
    futures_util::future::join_all(verdicts).await.into_iter().flatten().collect()
}

async fn refuses(host: &str, port: u16) -> bool {
    match timeout(CONNECT_TIMEOUT, TcpStream::connect((host, port))).await {
        Ok(Err(error)) => error.kind() == ErrorKind::ConnectionRefused,
        Ok(Ok(_)) | Err(_) => false,
    }
}

async fn fence(cluster: &Cluster, registrations: Vec<Watched>) {
    if registrations.is_empty() {
        return;
    }
    let command = FenceDeadBrokers { registrations };
    // Another controller has its own watchdog.
    if let Ok(brokers @ [_, ..]) = cluster.controller.submit_for_others(command).await.as_deref() {
        tracing::warn!(?brokers, "fenced brokers whose processes have ended");
    }
}
