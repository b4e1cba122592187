//! Serializes the partition changes of a tenant.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};

use tokio::sync::OwnedMutexGuard;

use crate::reconciler::references::ResolvedCluster;

/// Serializes the changes of each tenant that has a limit, so that each check sees the previous
/// change.
#[derive(Debug, Default)]
pub(crate) struct PartitionLocks(Mutex<HashMap<String, Arc<tokio::sync::Mutex<()>>>>);

impl PartitionLocks {
    pub(crate) async fn lock(&self, cluster: &ResolvedCluster) -> Option<OwnedMutexGuard<()>> {
        cluster.tenant()?.max_partitions?;
        let lock = {
            let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
            all.retain(|_, lock| Arc::strong_count(lock) > 1);
            Arc::clone(all.entry(cluster.address.clone()).or_default())
        };
        Some(lock.lock_owned().await)
    }
}
