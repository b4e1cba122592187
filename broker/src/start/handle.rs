//! The handle of a running broker and its shutdown modes.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use storage::DiskError;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::StartError;
use crate::cluster::features;
use crate::cluster::metadata::LatestImage;
use crate::context::Broker;
use crate::platform::thread;

/// How long a failed broker waits to hand over, allowing for a controller failover.
const GIVE_UP_TIMEOUT: Duration = Duration::from_secs(3);
/// How long a stop waits for connections to end.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// A running broker.
#[derive(Debug)]
pub struct BrokerHandle {
    pub(crate) broker: Arc<Broker>,
    pub(crate) addr: SocketAddr,
    pub(crate) admin_addr: Option<SocketAddr>,
    pub(crate) controlled_shutdown: CancellationToken,
    pub(crate) shutdown: CancellationToken,
    pub(crate) tasks: TaskTracker,
    pub(crate) threads: Threads,
    pub(crate) failure: watch::Receiver<Option<String>>,
}

/// Threads to join on shutdown.
#[derive(Debug)]
pub(crate) struct Threads {
    pub(crate) latest_image: Arc<LatestImage>,
    pub(crate) metadata: thread::JoinHandle<()>,
}

impl BrokerHandle {
    /// Returns the client address or, with several listeners, the inter-broker one.
    pub fn addr(&self) -> SocketAddr {
        self.addr
    }

    /// Returns the bound address of the named listener.
    pub fn listener_addr(&self, name: &str) -> Option<SocketAddr> {
        self.broker.listeners.get(&name.to_ascii_uppercase()).map(|listener| listener.addr)
    }

    /// Returns the address for probes and metrics.
    pub fn admin_addr(&self) -> Option<SocketAddr> {
        self.admin_addr
    }

    /// Returns the cluster id.
    pub fn cluster_id(&self) -> &str {
        &self.broker.cluster.id
    }

    /// Returns when the broker serves clients. They may connect before; their requests wait.
    ///
    /// # Errors
    /// If the broker has failed, see [`BrokerHandle::failed`].
    pub async fn ready(&self) -> Result<(), StartError> {
        tokio::select! {
            () = self.broker.lifecycle.serving() => Ok(()),
            reason = self.failed() => Err(StartError::Failed(reason)),
        }
    }

    /// Upgrades the cluster's features to this version's maximum. In a cluster created by an
    /// earlier version, transactions and consumer protocol groups are off until all brokers support
    /// them. Afterwards, older versions may be unable to read new data.
    ///
    /// # Errors
    /// If a node does not support a level, or there is no active controller.
    pub async fn raise_features(&self) -> Result<(), String> {
        let raised = features::raise(&self.broker.cluster).await;
        for (feature, level) in raised.map_err(|error| error.to_string())? {
            tracing::info!(feature, level, "raised a feature level");
        }
        Ok(())
    }

    /// Waits for a fatal disk failure and returns the reason.
    pub async fn failed(&self) -> String {
        let mut failure = self.failure.clone();
        let outcome = failure.wait_for(Option::is_some).await.map(|reason| reason.clone());
        match outcome {
            Ok(Some(reason)) => reason,
            // The flusher has exited, so no failure can follow.
            _ => std::future::pending().await,
        }
    }

    /// Hands over leadership after [`BrokerHandle::failed`], with a short timeout.
    ///
    /// A failing disk can hang the process while its port still looks alive. This method never
    /// waits for the disk, and notifies the controller by heartbeat.
    pub async fn give_up(self) {
        let broker = &self.broker;
        let id = broker.cluster.node_id;
        if broker.partitions.directories().first().has_failed() {
            let reported = broker.image.wait_for(|image| {
                image.broker(id).is_none_or(|broker| broker.log_dir_offline || broker.fenced)
            });
            tokio::time::timeout(GIVE_UP_TIMEOUT, reported).await.ok();
        }
        broker.cluster.quorum.resign();
        // Joining the threads would wait for the disk. The process is about to exit anyway.
        std::mem::forget(self);
    }

    /// Shuts down gracefully: moves leadership, stops serving, closes the logs and marks the
    /// shutdown clean, so the next start skips recovery.
    ///
    /// # Errors
    /// If a log cannot be closed. The next start recovers it.
    pub async fn shutdown(self) -> Result<(), DiskError> {
        self.controlled_shutdown.cancel();
        if self.failure.borrow().is_none() {
            self.broker.lifecycle.wait_for_controlled_shutdown().await;
        }
        self.broker.cluster.quorum.resign();
        self.close().await
    }

    /// Simulates a kill in process: neither moves leadership nor marks the shutdown clean. The next
    /// start runs recovery.
    pub async fn abort(self) {
        self.shutdown.cancel();
        self.tasks.close();
        tokio::time::timeout(STOP_TIMEOUT, self.tasks.wait()).await.ok();
        let broker = self.broker;
        let threads = self.threads;
        let ended = tokio::task::spawn_blocking(move || {
            join_threads(&broker, threads);
            broker.partitions.release_dirs();
        });
        ended.await.ok();
    }

    /// Shuts down cleanly without moving leadership, for stopping the whole cluster.
    ///
    /// # Errors
    /// As [`BrokerHandle::shutdown`].
    pub async fn close(self) -> Result<(), DiskError> {
        self.shutdown.cancel();
        self.tasks.close();
        if tokio::time::timeout(STOP_TIMEOUT, self.tasks.wait()).await.is_err() {
            tracing::warn!("timed out waiting for connections to close");
        }
        let broker = self.broker;
        let threads = self.threads;
        let closed = tokio::task::spawn_blocking(move || {
            join_threads(&broker, threads);
            let closed = broker.partitions.close(broker.cluster.broker_epoch.load());
            // A lingering connection may keep the broker alive, so release its directories now.
            broker.partitions.release_dirs();
            closed
        })
        .await;
        closed.unwrap_or(Ok(()))
    }
}

fn join_threads(broker: &Broker, threads: Threads) {
    broker.cluster.quorum.stop();
    threads.latest_image.stop();
    if threads.metadata.join().is_err() {
        tracing::error!("the metadata thread has panicked");
    }
}
