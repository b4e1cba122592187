//! [`Services`]: the parts of the broker that share groups use.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::metrics::ShareMetrics;
use super::state_client::StateClient;
use crate::archiving::Archiver;
use crate::cluster::Cluster;
use crate::partition::Partitions;

const WARNING_INTERVAL_MS: u64 = 10_000;

#[derive(Debug)]
pub(super) struct Services {
    pub(super) cluster: Arc<Cluster>,
    pub(super) partitions: Arc<Partitions>,
    pub(super) archiver: Option<Arc<Archiver>>,
    pub(super) states: StateClient,
    pub(super) metrics: ShareMetrics,
    /// `share.coordinator.write.timeout.ms`
    pub(super) write_timeout: Duration,
    pub(super) next_warning_ms: AtomicU64,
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

    /// Limits the rate of warnings that every fetch could repeat.
    pub(super) fn may_warn(&self) -> bool {
        let now_ms = self.monotonic_ms();
        let advance = |next_ms| (next_ms <= now_ms).then_some(now_ms + WARNING_INTERVAL_MS);
        self.next_warning_ms.try_update(Ordering::Relaxed, Ordering::Relaxed, advance).is_ok()
    }

    pub(super) fn monotonic_ms(&self) -> u64 {
        self.cluster.clock.monotonic_ms()
    }
}
