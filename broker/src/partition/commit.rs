//! [`PendingCommit`]: lets the batches of several produce requests share a flush and a replica
//! fetch.

use std::sync::Arc;

use super::flush::FlushRequests;
use super::hosted::Partition;
use super::waiters::{PartitionEvent, Wakeups};

/// The partitions of an acks=all request whose flush and replication have not been requested yet.
/// Dropping it requests both, so the batches also commit if the client disconnects.
#[derive(Debug, Default)]
pub(crate) struct PendingCommit(Vec<Arc<Partition>>);

impl PendingCommit {
    /// Adds a partition that is appended to with a [`super::CommitWait::deferred`].
    pub(crate) fn add(&mut self, partition: &Arc<Partition>) {
        self.0.push(Arc::clone(partition));
    }
}

impl Drop for PendingCommit {
    fn drop(&mut self) {
        let mut wakeups = Wakeups::default();
        let mut flushes = FlushRequests::default();
        for partition in &self.0 {
            let mut inner = partition.inner.lock();
            let deferred = std::mem::take(&mut inner.deferred);
            if deferred.replication {
                inner.waiters.notify(PartitionEvent::Appended, &mut wakeups);
            }
            drop(inner);
            if deferred.flush {
                flushes.add(partition);
            }
        }
        drop(flushes);
        // Wake followers last, so that one response includes all partitions.
        wakeups.wake();
    }
}

/// The work that a partition's appends have left to the next [`PendingCommit`].
#[derive(Debug, Default)]
pub(super) struct Deferred {
    pub(super) flush: bool,
    pub(super) replication: bool,
}

#[cfg(test)]
mod tests;
