//! [`Services`]: the parts of the broker that share groups use.

use std::sync::Arc;
use std::time::Duration;

use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::metrics::ShareMetrics;
use super::state_client::StateClient;
use crate::archiving::Archiver;
use crate::cluster::Cluster;
use crate::partition::Partitions;

#[derive(Debug)]
pub(super) struct Services {
    pub(super) cluster: Arc<Cluster>,
    pub(super) partitions: Arc<Partitions>,
    pub(super) archiver: Option<Arc<Archiver>>,
    pub(super) states: StateClient,
    pub(super) metrics: ShareMetrics,
    /// `share.coordinator.write.timeout.ms`
    pub(super) write_timeout: Duration,
    pub(super) tasks: TaskTracker,
    pub(super) stop: CancellationToken,
}

impl Services {
    /// Runs a task until it ends or the broker stops.
    pub(super) fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        let stop = self.stop.clone();
        self.tasks.spawn(async move {
            stop.run_until_cancelled(task).await;
        });
    }

    pub(super) fn monotonic_ms(&self) -> u64 {
        self.cluster.clock.monotonic_ms()
    }
}
