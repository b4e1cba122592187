//! Followers that must continue after the archived records, because their leader no longer has them.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use protocol::Uuid;
use replica::FetchPosition;
use storage::DiskError;
use storage::log::ArchivedPrefix;
use tokio::sync::Notify;

use super::hosted::Partition;
use crate::platform::observe;

#[derive(Debug)]
pub(crate) struct ResumeRequest {
    pub(crate) partition: Arc<Partition>,
    /// The fetch that was rejected.
    pub(crate) position: FetchPosition,
    pub(crate) leader_log_start: i64,
}

/// The latest request of each partition. Fetchers repeat theirs until they succeed.
#[derive(Debug, Default)]
pub(crate) struct ResumeQueue {
    requests: Mutex<BTreeMap<(Uuid, i32), ResumeRequest>>,
    added: Notify,
}

impl ResumeQueue {
    pub(crate) fn push(&self, request: ResumeRequest) {
        let key = (request.partition.topic_id, request.partition.index);
        self.requests.lock().insert(key, request);
        self.added.notify_one();
    }

    /// Waits for requests and removes them.
    pub(crate) async fn take(&self) -> Vec<ResumeRequest> {
        self.added.notified().await;
        std::mem::take(&mut *self.requests.lock()).into_values().collect()
    }
}

impl Partition {
    /// Makes an empty log continue after archived records. `position` is a follower's. Blocks.
    ///
    /// # Errors
    /// If a file cannot be written.
    pub(crate) fn resume_after(
        &self,
        position: Option<&FetchPosition>,
        prefix: ArchivedPrefix,
        now_ms: i64,
    ) -> Result<(), DiskError> {
        let mut inner = self.inner.lock();
        let end = prefix.end_offset;
        if !inner.replica.resume_after(position, prefix, now_ms)? {
            return Ok(());
        }
        observe!(replica(Changed, (self.topic_id, self.index), &inner.replica));
        inner.archive.log_version += 1;
        drop(inner);
        tracing::info!(partition = %self, offset = end, "the log continues after the archive");
        self.directory().log_dir.checkpoint()
    }
}
