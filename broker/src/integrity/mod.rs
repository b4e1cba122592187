//! Finds and repairs damaged records. Each log directory has two tasks.
//!
//! | module | purpose |
//! |---|---|
//! | [`scrubber`] | verifies all segments periodically, at a bounded rate |
//! | [`position`] | saves the scrubber's position across restarts |
//! | [`suspects`] | verifies a segment that has a read error or was deleted |
//! | [`repairer`] | repairs and reports the damage that the scrubber or any reader has found |
//! | [`sources`] | reads the missing batches from the other replicas and the archive |
//!
//! `storage` detects, records and replaces damage. A replica keeps its role during a repair, and only
//! the damaged offsets are unavailable.

mod position;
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
