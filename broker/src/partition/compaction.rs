//! Compaction of this broker's partitions, leaders and followers alike. Blocks: runs on a thread of its own.

use std::collections::HashMap;
use std::sync::Arc;

use protocol::Uuid;
use storage::log::{Compaction, KeyOffsets, OpenError, ReadError};
use thiserror::Error;

use super::compaction_pace::Pace;
use super::hosted::Partition;
use super::registry::Partitions;

/// How long a partition is left alone whose compaction has failed: the others go on meanwhile.
const RETRY_MS: u64 = 10 * 60 * 1000;
/// The same where only room on the disk or a file descriptor was missing: compaction makes room.
const RETRY_TRANSIENT_MS: u64 = 30 * 1000;

/// Why a partition is not compacted. Its log is as it was, or the part of it that was reached is compacted.
#[derive(Debug, Error)]
enum CompactionError {
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error(transparent)]
    Replace(#[from] OpenError),
    #[error("log.cleaner.dedupe.buffer.size has no room for the keys of one batch")]
    NoRoom,
}

impl CompactionError {
    /// How long the partition is left alone.
    fn retry_ms(&self) -> u64 {
        match self {
            Self::Read(ReadError::Disk(error)) | Self::Replace(OpenError::Disk(error))
                if error.is_transient() =>
            {
                RETRY_TRANSIENT_MS
            }
            _ => RETRY_MS,
        }
    }
}

/// Compacts one partition after the other.
#[derive(Debug, Default)]
pub(crate) struct Compactor {
    /// Partitions that failed, and when they are tried again.
    failed: HashMap<(Uuid, i32), u64>,
}

impl Compactor {
    /// Partitions whose compaction has failed and was not tried again yet.
    pub(crate) fn failed(&self) -> usize {
        self.failed.len()
    }

    /// Compacts the partition with the largest share of new records, if any has enough of them. Returns whether there was one. Its
    /// keys take up to `buffer_bytes`; it reads and writes `bytes_per_second` on average.
    pub(crate) fn compact_next(
        &mut self,
        partitions: &Partitions,
        buffer_bytes: usize,
        bytes_per_second: &dyn Fn() -> f64,
        (now_ms, monotonic_ms): (i64, u64),
        is_stopped: &dyn Fn() -> bool,
    ) -> bool {
        self.failed.retain(|_, retry_at| *retry_at > monotonic_ms);
        let mut best: Option<(Arc<Partition>, Compaction)> = None;
        for partition in partitions.view().online() {
            let is_left_alone = self.failed.contains_key(&partition.id());
            let Some(run) = partition.plan_compaction(now_ms).filter(|_| !is_left_alone) else {
                continue;
            };
            if best.as_ref().is_none_or(|(_, best)| run.dirty_ratio() > best.dirty_ratio()) {
                best = Some((Arc::clone(partition), run));
            }
        }
        let Some((partition, run)) = best else { return false };
        let home = partition.home();
        let pace = Pace::new(bytes_per_second, run.moved_bytes());
        match partition.compact(run, buffer_bytes, &pace, is_stopped) {
            Ok((before, after)) => {
                tracing::info!(%partition, before, after, "compacted");
            }
            // Its old log is gone.
            Err(_) if !Arc::ptr_eq(&home, &partition.home()) => {}
            // Its topic was deleted.
            Err(CompactionError::NoRoom) if partition.inner.lock().replica.log().is_failed() => {}
            Err(error) => {
                let retry_ms = error.retry_ms();
                tracing::error!(%partition, %error, retry_ms, "compaction failed; it is tried again later");
                self.failed.insert(partition.id(), monotonic_ms + retry_ms);
            }
        }
        true
    }
}

impl Partition {
    fn id(&self) -> (Uuid, i32) {
        (self.topic_id, self.index)
    }

    fn plan_compaction(&self, now_ms: i64) -> Option<Compaction> {
        let rules = self.settings().compaction?;
        let inner = self.inner.lock();
        if inner.is_copied() || inner.replica.log().is_failed() {
            return None;
        }
        let replica = &inner.replica;
        replica.log().plan_compaction(rules, replica.compactable()?, now_ms)
    }

    /// Works a run off; gives the bytes of the segments before and after. What is written meanwhile does not wait for it.
    fn compact(
        &self,
        mut run: Compaction,
        buffer_bytes: usize,
        pace: &Pace<'_>,
        is_stopped: &dyn Fn() -> bool,
    ) -> Result<(u64, u64), CompactionError> {
        let mut keys = KeyOffsets::new(buffer_bytes);
        // Asked after each batch.
        let must_end = || {
            pace.sleep_once();
            is_stopped()
        };
        run.index(&mut keys, &must_end)?;
        let (mut before, mut after) = (0, 0);
        while let Some(compacted) = run.next_group(&keys, &must_end)? {
            let mut inner = self.inner.lock();
            // Retention, a truncation or a move may have been faster.
            if inner.is_copied() || !inner.replica.log_mut().take_compacted(&compacted)? {
                return Ok((before, after));
            }
            drop(inner);
            before += compacted.bytes().0;
            after += compacted.bytes().1;
            pace.sleep(is_stopped);
        }
        if before == 0 && !is_stopped() {
            Err(CompactionError::NoRoom)
        } else {
            Ok((before, after))
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io;
    use std::path::Path;

    use storage::DiskError;

    use super::*;

    #[test]
    fn a_full_disk_is_tried_again_soon() {
        let failed = |kind| DiskError::new("write", Path::new("log"), io::Error::from(kind));
        let full = CompactionError::Read(failed(io::ErrorKind::StorageFull).into());
        assert_eq!(full.retry_ms(), RETRY_TRANSIENT_MS);
        let broken = CompactionError::Replace(failed(io::ErrorKind::Other).into());
        assert_eq!(broken.retry_ms(), RETRY_MS);
    }
}
