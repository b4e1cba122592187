//! Finds and repairs damaged records. Each log directory has its own tasks.
//!
//! | module | purpose |
//! |---|---|
//! | [`scrubber`] | verifies all segments periodically, at a bounded rate |
//! | [`position`] | saves the scrubber's position across restarts |
//! | [`suspects`] | verifies a segment that has a read error or was deleted |
//! | [`repairer`] | repairs and reports the damage that the scrubber or any reader has found |
//! | [`sources`] | reads the missing batches from the other replicas, the archive and strays |
//! | [`removals`] | keeps the log of a removed replica until the leader has verified its own |
//!
//! 1. The scrubber or a reader finds a damaged batch, and `storage` records its offsets.
//! 2. The repairer reads those offsets from the other running replicas, and then from the archive.
//!    Each copy may supply a part. If all of them lack committed records, it tries the brokers' strays.
//! 3. `storage` rewrites the segment and renames it over the old one.
//! 4. Remaining damage is reported, and retried with a backoff.
//!
//! # Guarantees
//! - A copied batch is accepted only if it has the leader epoch that this log expects.
//! - A crash leaves the old segment or the new one. A range without a copy keeps its bytes.
//! - A replica keeps its role during a repair, and only the damaged offsets are unavailable. The
//!   exception is a leader that cannot repair uncommitted records: it tries to resign, because no
//!   follower can copy past them.
//!
//! # Caveats
//! - Damage in records that no client reads is found only by the next scrub. A pass starts once per
//!   `log.scrub.period.ms`, and 0 disables it.
//! - Records count as unrepairable only if every copy was read. An offline replica keeps the repair
//!   pending. An offline broker with a stray does not, but the report names it, and retries continue.

mod position;
mod removals;
mod repairer;
mod scrubber;
mod sources;
mod suspects;

use std::sync::Arc;

use tokio_util::sync::CancellationToken;

use crate::archiving::Archiver;
use crate::cluster::Cluster;
use crate::metrics::Metrics;
use crate::partition::{Directory, Partition, Partitions};

/// The services that scrubbing and repair use.
pub(crate) struct Integrity {
    pub(crate) cluster: Arc<Cluster>,
    pub(crate) partitions: Arc<Partitions>,
    pub(crate) archiver: Option<Arc<Archiver>>,
    pub(crate) metrics: Arc<Metrics>,
}

impl Integrity {
    /// Runs the tasks of all log directories until `shutdown`.
    pub(crate) async fn run(self, shutdown: CancellationToken) {
        let services = Arc::new(self);
        let mut tasks = Vec::new();
        for directory in services.partitions.directories().open() {
            let context = DirectoryContext {
                services: Arc::clone(&services),
                directory: Arc::clone(directory),
                shutdown: shutdown.clone(),
            };
            tasks.push(tokio::spawn(scrubber::run(context.clone())));
            tasks.push(tokio::spawn(suspects::run(context.clone())));
            tasks.push(tokio::spawn(removals::delete_logs(context.clone())));
            tasks.push(tokio::spawn(removals::scrub_leaders(context.clone())));
            tasks.push(tokio::spawn(repairer::run(context)));
        }
        for task in tasks {
            // A panic is already reported.
            task.await.ok();
        }
    }
}

#[derive(Clone)]
struct DirectoryContext {
    services: Arc<Integrity>,
    directory: Arc<Directory>,
    shutdown: CancellationToken,
}

impl DirectoryContext {
    /// Returns the replicas in the directory.
    fn partitions(&self) -> Vec<Arc<Partition>> {
        let is_here = |it: &&Arc<Partition>| Arc::ptr_eq(&it.directory(), &self.directory);
        self.services.partitions.view().online().filter(is_here).cloned().collect()
    }

    /// Runs `work` on a thread that may block. Returns `None` if it panics.
    async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Self) -> T + Send + 'static,
    ) -> Option<T> {
        let context = self.clone();
        tokio::task::spawn_blocking(move || work(&context)).await.ok()
    }
}
