//! All partitions of this broker.

mod apply;
#[cfg(test)]
mod change_tests;
#[cfg(test)]
mod failure_tests;
mod host;
#[cfg(test)]
mod lost_tests;
mod offline;
mod places;
mod stock;
#[cfg(test)]
pub(super) mod tests;
mod view;

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::{Mutex, RwLock};
use protocol::{ErrorCode, Uuid};
use quorum::MetadataImage;
use tokio::sync::{Notify, watch};

use super::directories::Directories;
use super::hosted::Partition;
use super::moves::Moves;
use crate::clock::Clock;
use crate::config::Configs;
use crate::metrics::Metrics;
use crate::throttle::Throttles;

pub(super) use host::assignment;
pub(super) use view::Slot;
pub(crate) use view::{HostedTopic, PartitionsView};

/// The partitions of this broker, kept as the metadata image says.
#[derive(Debug)]
pub(crate) struct Partitions {
    pub(super) node_id: i32,
    directories: Directories,
    pub(super) moves: Moves,
    configs: Arc<Configs>,
    clock: Arc<dyn Clock>,
    metrics: Arc<Metrics>,
    throttles: Throttles,
    view: RwLock<Arc<PartitionsView>>,
    /// The image that was applied last; the lock makes one image be applied at a time.
    applied: Mutex<Arc<MetadataImage>>,
    /// Replicas whose logs were found to be gone, and how often they have withdrawn without a decision.
    pub(super) undecided: Mutex<BTreeMap<(Uuid, i32), u32>>,
    /// Raised with every image that was applied.
    changes: watch::Sender<u64>,
    /// A follower has become fit to join the in-sync replicas of some partition.
    isr_wanted: Notify,
}

impl Partitions {
    pub(crate) fn new(
        node_id: i32,
        directories: Directories,
        configs: Arc<Configs>,
        clock: Arc<dyn Clock>,
        metrics: Arc<Metrics>,
    ) -> Self {
        metrics.offline_log_dirs.set(directories.offline() as i64);
        Self {
            node_id,
            directories,
            moves: Moves::default(),
            configs,
            clock,
            throttles: Throttles::new(&metrics),
            metrics,
            view: RwLock::default(),
            applied: Mutex::default(),
            undecided: Mutex::default(),
            changes: watch::Sender::new(0),
            isr_wanted: Notify::new(),
        }
    }

    /// Says when an image has been applied, or a replica has moved to another log directory.
    pub(crate) fn changes(&self) -> watch::Receiver<u64> {
        self.changes.subscribe()
    }

    pub(super) fn notify_of_change(&self) {
        self.changes.send_modify(|count| *count += 1);
    }

    /// Notified when some partition's in-sync replicas may grow.
    pub(crate) fn isr_wanted(&self) -> &Notify {
        &self.isr_wanted
    }

    /// Counts what lacks in-sync replicas, for the metrics.
    pub(crate) fn count_under_replicated(&self) {
        let view = self.view();
        let lacking = view.online().filter(|partition| partition.is_under_replicated());
        self.metrics.under_replicated.set(lacking.count() as i64);
    }

    /// How fast replicas that are not in sync are filled.
    pub(crate) fn throttles(&self) -> &Throttles {
        &self.throttles
    }

    /// Wall clock, ms since 1970.
    pub(super) fn now_ms(&self) -> i64 {
        self.clock.now_ms()
    }

    /// The directories that hold the logs.
    pub(crate) fn directories(&self) -> &Directories {
        &self.directories
    }

    /// All topics as of now.
    pub(crate) fn view(&self) -> Arc<PartitionsView> {
        Arc::clone(&self.view.read())
    }

    /// A partition that this broker serves.
    ///
    /// # Errors
    /// As [`HostedTopic::partition`].
    pub(crate) fn get(&self, topic: &str, index: i32) -> Result<Arc<Partition>, ErrorCode> {
        let view = self.view();
        let topic = view.by_name(topic).ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)?;
        topic.partition(index).cloned()
    }

    /// Makes the partitions what `image` says: opens new logs, passes on leaders and configs, removes what was deleted.
    /// Blocks on the disk. A log that cannot be opened leaves its partition offline; the others go on.
    pub(crate) fn apply(&self, image: &Arc<MetadataImage>) {
        self.apply_over(&mut self.applied.lock(), image);
    }

    /// Runs `work` while no image is applied: no log is opened or removed meanwhile. The caller has no partition's lock.
    pub(super) fn between_images(&self, work: impl FnOnce()) {
        let _applying = self.applied.lock();
        work();
    }

    /// Opens what could not be opened for want of room or descriptors, and what has withdrawn since. Blocks on the disk.
    pub(super) fn reopen(&self) {
        let mut applied = self.applied.lock();
        // Under the lock: an image that is being applied may just have found none.
        if self.view().unopened().next().is_some() {
            let image = Arc::clone(&applied);
            self.apply_over(&mut applied, &image);
        }
    }
}
