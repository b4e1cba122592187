//! Notices dead brokers before their sessions end.
//!
//! The active controller keeps an idle connection to every unfenced broker. If it closes and
//! reconnecting gives "connection refused", the broker is fenced without waiting for
//! `broker.session.timeout.ms`. A timeout, a successful reconnect or an address that was never
//! reached is inconclusive. A false positive costs the broker its leaderships for one heartbeat,
//! but loses no records.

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
/// Connect timeout. A timeout is inconclusive.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
/// Delay before confirming a possibly transient "connection refused". It also lets brokers that die
/// together be fenced together, so that none is elected to replace another, and limits reconnects
/// to a proxy that closes every connection.
const CONFIRM_DELAY: Duration = Duration::from_millis(50);

/// A registration that is watched.
type BrokerRegistration = (i32, i64);

/// A broker whose connection has ended.
struct Disconnect {
    registration: BrokerRegistration,
    host: String,
    port: u16,
    /// Whether the reconnect failed with "connection refused".
    is_suspect: bool,
}

/// Runs until `stop`. Idle while another node leads.
pub(crate) async fn run(cluster: Arc<Cluster>, stop: CancellationToken) {
    stop.run_until_cancelled(run_loop(&cluster)).await;
}

async fn run_loop(cluster: &Cluster) {
    let mut watches: JoinSet<Disconnect> = JoinSet::new();
    let mut watched: HashMap<BrokerRegistration, tokio::task::AbortHandle> = HashMap::new();
    let mut leader = cluster.quorum.leader_changes();
    loop {
        tokio::select! {
            () = sleep(INTERVAL) => {}
            Ok(()) = leader.changed() => {}
            Some(disconnects) = watches.join_next() => {
                let disconnects = collect_disconnects(disconnects, &mut watches).await;
                for disconnect in &disconnects {
                    watched.remove(&disconnect.registration);
                }
                fence(cluster, confirm_dead(disconnects).await).await;
            }
        }
        let image = cluster.image();
        let is_leader = cluster.quorum.leads();
        watched.retain(|(id, epoch), watch| {
            let is_active = image.broker(*id).is_some_and(|b| b.epoch == *epoch && !b.fenced);
            if !(is_active && is_leader) {
                watch.abort();
            }
            is_active && is_leader
        });
        for broker in image.brokers().filter(|b| is_leader && !b.fenced) {
            let registration = (broker.id, broker.epoch);
            if broker.id == cluster.node_id || watched.contains_key(&registration) {
                continue;
            }
            let host = broker.host.to_string();
            let port = broker.port;
            let was_reachable = cluster.peers.has_connected(broker.id);
            let watch = watches.spawn(async move {
                let is_suspect = wait_for_refused_reconnect(&host, port, was_reachable).await;
                Disconnect { registration, host, port, is_suspect }
            });
            watched.insert(registration, watch);
        }
    }
}

/// Waits for a disconnect and returns whether the reconnect is rejected. `was_reachable` is whether
/// the address was ever reachable.
async fn wait_for_refused_reconnect(host: &str, port: u16, was_reachable: bool) -> bool {
    match timeout(CONNECT_TIMEOUT, TcpStream::connect((host, port))).await {
        Ok(Ok(mut stream)) => {
            // A broker sends nothing unprompted, so the read returns only on close.
            let mut byte = [0_u8; 1];
            if stream.read(&mut byte).await.is_ok_and(|bytes| bytes > 0) {
                return false;
            }
        }
        // It died before this controller became active, and may have been the previous controller.
        Ok(Err(error)) if was_reachable && error.kind() == ErrorKind::ConnectionRefused => {}
        _ => {
            sleep(CONNECT_TIMEOUT).await;
            return false;
        }
    }
    is_connection_refused(host, port).await
}

/// Collects `first` and the brokers that disconnect soon after it. Empty if the watch was
/// cancelled.
async fn collect_disconnects(
    first: Result<Disconnect, JoinError>,
    watches: &mut JoinSet<Disconnect>,
) -> Vec<Disconnect> {
    let mut disconnects: Vec<Disconnect> = first.into_iter().collect();
    if !disconnects.is_empty() {
        sleep(CONFIRM_DELAY).await;
    }
    while let Some(broker) = watches.try_join_next() {
        disconnects.extend(broker);
    }
    disconnects
}

/// Returns the suspects that reject a second connection.
async fn confirm_dead(disconnects: Vec<Disconnect>) -> Vec<BrokerRegistration> {
    let suspects = disconnects.into_iter().filter(|disconnect| disconnect.is_suspect);
    let probes = suspects.map(|disconnect| async move {
        is_connection_refused(&disconnect.host, disconnect.port)
            .await
            .then_some(disconnect.registration)
    });
    futures_util::future::join_all(probes).await.into_iter().flatten().collect()
}

async fn is_connection_refused(host: &str, port: u16) -> bool {
    match timeout(CONNECT_TIMEOUT, TcpStream::connect((host, port))).await {
        Ok(Err(error)) => error.kind() == ErrorKind::ConnectionRefused,
        Ok(Ok(_)) | Err(_) => false,
    }
}

async fn fence(cluster: &Cluster, registrations: Vec<BrokerRegistration>) {
    if registrations.is_empty() {
        return;
    }
    let command = FenceDeadBrokers { registrations };
    // Another controller has its own watchdog.
    if let Ok(brokers @ [_, ..]) = cluster.controller.submit_without_apply(command).await.as_deref()
    {
        tracing::warn!(?brokers, "fenced brokers whose processes have exited");
    }
}
