//! A running broker, and the ways in which it ends.

use std::net::SocketAddr;
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;

use storage::DiskError;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::StartError;
use crate::cluster::features;
use crate::cluster::metadata::NewestImage;
use crate::context::Broker;

/// How long a broker that cannot go on waits for others to take over: a change of controller.
const GIVE_UP_TIMEOUT: Duration = Duration::from_secs(3);
/// How long a stop waits for connections to end.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// A running broker.
#[derive(Debug)]
pub struct BrokerHandle {
    pub(crate) broker: Arc<Broker>,
    pub(crate) addr: SocketAddr,
    pub(crate) admin_addr: Option<SocketAddr>,
    pub(crate) leaving: CancellationToken,
    pub(crate) shutdown: CancellationToken,
    pub(crate) tasks: TaskTracker,
    pub(crate) threads: Threads,
    pub(crate) failure: watch::Receiver<Option<String>>,
}

/// Threads that are waited for at the end.
#[derive(Debug)]
pub(crate) struct Threads {
    pub(crate) newest: Arc<NewestImage>,
    pub(crate) metadata: JoinHandle<()>,
}

impl BrokerHandle {
    /// Where the broker listens for Kafka clients; of several listeners, the inter-broker listener.
    pub fn addr(&self) -> SocketAddr {
        self.addr
    }

    /// Where the listener of this name listens.
    pub fn listener_addr(&self, name: &str) -> Option<SocketAddr> {
        self.broker.listeners.get(&name.to_ascii_uppercase()).map(|listener| listener.addr)
    }

    /// Where it serves probes and metrics.
    pub fn admin_addr(&self) -> Option<SocketAddr> {
        self.admin_addr
    }

    /// The cluster that it belongs to.
    pub fn cluster_id(&self) -> &str {
        &self.broker.cluster.id
    }

    /// Returns when the broker serves clients. They may connect before; their requests wait.
    ///
    /// # Errors
    /// It cannot go on, see [`BrokerHandle::failed`].
    pub async fn ready(&self) -> Result<(), StartError> {
        tokio::select! {
            () = self.broker.lifecycle.serving() => Ok(()),
            why = self.failed() => Err(StartError::Failed(why)),
        }
    }

    /// Raises the cluster's features to what this version supports. Transactions and groups of the consumer protocol are off in a cluster
    /// that an earlier version began, until all its brokers know them. An older version may then not read all that brokers write.
    ///
    /// # Errors
    /// Why nothing was raised: a node that does not support it, or no active controller.
    pub async fn raise_features(&self) -> Result<(), String> {
        for (feature, level) in features::raise(&self.broker.cluster).await? {
            tracing::info!(feature, level, "raised");
        }
        Ok(())
    }

    /// Returns when the broker cannot go on (its disk failed), and says why.
    pub async fn failed(&self) -> String {
        let mut failure = self.failure.clone();
        let outcome = failure.wait_for(Option::is_some).await.map(|reason| reason.clone());
        match outcome {
            Ok(Some(reason)) => reason,
            // The flusher is gone, and with it whatever could still fail.
            _ => std::future::pending().await,
        }
    }

    /// For a broker that cannot go on ([`BrokerHandle::failed`]): lets others take what it leads, and returns soon in any case.
    ///
    /// A disk that fails may hold its callers for long, and the process with them, whose open port then looks alive; so
    /// nothing here waits for it, and a heartbeat says so to the others, who would find out late.
    pub async fn give_up(self) {
        let broker = &self.broker;
        let id = broker.cluster.node_id;
        if broker.partitions.directories().first().has_failed() {
            let told = broker.image.wait_for(|image| {
                image.broker(id).is_none_or(|broker| broker.log_dir_offline || broker.fenced)
            });
            tokio::time::timeout(GIVE_UP_TIMEOUT, told).await.ok();
        }
        broker.cluster.quorum.resign();
        // Ending its threads would wait for the disk. The process ends next, and takes them along.
        std::mem::forget(self);
    }

    /// Stops: gives its leaderships away, takes no more requests, closes the logs, notes that all is well, so that the
    /// next start need not recover.
    ///
    /// # Errors
    /// The first log that could not be closed; the next start recovers it.
    pub async fn shutdown(self) -> Result<(), DiskError> {
        self.leaving.cancel();
        if self.failure.borrow().is_none() {
            self.broker.lifecycle.left().await;
        }
        self.broker.cluster.quorum.resign();
        self.close().await
    }

    /// Stops as if it had been killed, but for the operating system's view: nothing is given away, nothing is noted. The
    /// next start recovers.
    pub async fn abort(self) {
        self.shutdown.cancel();
        self.tasks.close();
        tokio::time::timeout(STOP_TIMEOUT, self.tasks.wait()).await.ok();
        let broker = self.broker;
        let threads = self.threads;
        let ended = tokio::task::spawn_blocking(move || {
            end_threads(&broker, threads);
            broker.partitions.release_folders();
        });
        ended.await.ok();
    }

    /// Stops without giving anything away, for when the whole cluster stops: takes no more requests, closes the logs, notes
    /// that all is well.
    ///
    /// # Errors
    /// As [`BrokerHandle::shutdown`].
    pub async fn close(self) -> Result<(), DiskError> {
        self.shutdown.cancel();
        self.tasks.close();
        if tokio::time::timeout(STOP_TIMEOUT, self.tasks.wait()).await.is_err() {
            tracing::warn!("some connections did not end in time");
        }
        let broker = self.broker;
        let threads = self.threads;
        let closed = tokio::task::spawn_blocking(move || {
            end_threads(&broker, threads);
            let closed = broker.partitions.close(broker.cluster.broker_epoch.load());
            // A connection that would not end may hold the broker for longer than its folder.
            broker.partitions.release_folders();
            closed
        })
        .await;
        closed.unwrap_or(Ok(()))
    }
}

fn end_threads(broker: &Broker, threads: Threads) {
    broker.cluster.quorum.stop();
    threads.newest.stop();
    if threads.metadata.join().is_err() {
        tracing::error!("the metadata thread has panicked");
    }
}
