//! A replica on a standby, which has no role and copies its log from the archive.
//!
//! A file in the log's directory records where its records came from. It exists from the first copy
//! until the replica is ready to take a role, so a broker that has missed the promotion also finds it.

use std::path::PathBuf;
use std::sync::Arc;

use archive_api::PointId;
use bytes::Bytes;
use planted_bugs::planted;
use protocol::records::FIRST_IMPORTED_PRODUCER_ID;
use storage::producers::ProducerState;
use storage::{Disk, Log};

use super::hosted::Partition;
use super::restore::RestoreError;
use super::settings::TopicSettings;

pub(super) const ORIGIN_FILE: &str = "followed";
/// The number of producer ids that a cluster can assign after its promotion.
const OWN_PRODUCER_IDS: i64 = 1 << 31;

/// The offsets of a followed log.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct LogShape {
    pub(crate) start: i64,
    /// Above `start` if some records are only in the archive.
    pub(crate) local_start: i64,
    pub(crate) end: i64,
    /// The leader epoch of the last offset, if the log knows one.
    pub(crate) last_epoch: Option<i32>,
}

/// Returns whether the log has followed an archive, and has had no role since.
pub(super) fn has_origin(disk: &dyn Disk, log: &Log) -> bool {
    disk.exists(&log.dir().join(ORIGIN_FILE)).unwrap_or(true)
}

/// Returns whether an earlier primary began the producer's transaction, so that no coordinator ends it.
/// An import ends its own transactions.
pub(super) fn is_orphaned(producer: &ProducerState, settings: &TopicSettings) -> bool {
    planted!(OrphanedTransactionLeftOpen, return false);
    let Some(first) = settings.first_producer_id else { return false };
    let id = producer.producer_id;
    producer.transaction_start.is_some()
        && id < FIRST_IMPORTED_PRODUCER_ID
        && !(first..first + OWN_PRODUCER_IDS).contains(&id)
}

pub(super) fn has_orphans(log: &Log, settings: &TopicSettings) -> bool {
    settings.first_producer_id.is_some()
        && log.producers().states().any(|producer| is_orphaned(&producer, settings))
}

impl Partition {
    /// Returns whether the replica follows the archive, or has done so and has yet to take a role.
    pub(crate) fn was_followed(&self) -> bool {
        self.inner.lock().archive.was_followed
    }

    pub(crate) fn is_followed(&self) -> bool {
        self.inner.lock().archive.is_followed
    }

    pub(super) fn set_followed(&self, is_followed: bool) {
        let archive = &mut self.inner.lock().archive;
        archive.is_followed = is_followed;
        archive.was_followed |= is_followed;
        archive.is_restoring |= is_followed;
    }

    /// Returns the copy and the restore point whose records the log has.
    pub(crate) fn followed_point(&self) -> Option<(u64, PointId)> {
        self.inner.lock().archive.followed_point
    }

    pub(crate) fn set_followed_point(&self, point: Option<(u64, PointId)>) {
        self.inner.lock().archive.followed_point = point;
    }

    pub(crate) fn shape(&self) -> LogShape {
        let last_epoch = self.last_epoch();
        let inner = self.inner.lock();
        let log = inner.replica.log();
        LogShape {
            start: log.start_offset(),
            local_start: log.local_start_offset(),
            end: log.end_offset(),
            last_epoch,
        }
    }

    /// Reads the record of the log's origin. Blocks.
    ///
    /// # Errors
    /// [`RestoreError`].
    pub(crate) fn read_origin(&self) -> Result<Option<Bytes>, RestoreError> {
        Ok(self.directory().log_dir.disk().read_file(&self.log_path().join(ORIGIN_FILE))?)
    }

    /// Durably records the log's origin. Blocks.
    ///
    /// # Errors
    /// [`RestoreError`].
    pub(crate) fn write_origin(self: &Arc<Self>, origin: &[u8]) -> Result<(), RestoreError> {
        self.write_restored(|replica| {
            let path = replica.log().dir().join(ORIGIN_FILE);
            Ok(self.directory().log_dir.disk().write_file_atomically(&path, origin)?)
        })
    }

    /// Sets the log start offset, and commits all records, which come from a restore point. With
    /// `is_promoted`, it also makes them durable. Blocks.
    ///
    /// # Errors
    /// [`RestoreError`].
    pub(crate) fn end_followed(
        self: &Arc<Self>,
        start: i64,
        is_promoted: bool,
        now_ms: i64,
    ) -> Result<(), RestoreError> {
        self.write_restored(|replica| {
            replica.start_restored_at(start, now_ms)?;
            replica.commit_restored();
            Ok(())
        })?;
        planted!(PromotedLogNotFlushed, return Ok(()));
        if is_promoted {
            storage::FlushTarget::flush(&**self)?;
            // A full disk does not fail a flush.
            if self.inner.lock().replica.needs_flush() {
                return Err(RestoreError::Unwritable);
            }
            let log_dir = &self.directory().log_dir;
            log_dir.mark_complete(&self.topic, self.index);
        } else if self.inner.lock().replica.needs_flush() {
            self.request_flush();
        }
        Ok(())
    }

    /// Lets a replica take its role, unless it is followed again. Blocks.
    ///
    /// # Errors
    /// [`RestoreError`].
    pub(crate) fn stop_following(self: &Arc<Self>) -> Result<(), RestoreError> {
        self.write_restored(|replica| {
            let directory = self.directory();
            let disk = directory.log_dir.disk();
            let path = replica.log().dir().join(ORIGIN_FILE);
            if disk.exists(&path)? {
                disk.remove(&path)?;
            }
            Ok(disk.sync_dir(replica.log().dir())?)
        })?;
        let archive = &mut self.inner.lock().archive;
        archive.was_followed = archive.is_followed;
        archive.followed_point = None;
        Ok(())
    }

    /// Returns whether the replica rejects writes, because its cluster is not the primary.
    pub(crate) fn is_sealed(&self) -> bool {
        self.inner.lock().archive.is_sealed
    }

    fn log_path(&self) -> PathBuf {
        self.inner.lock().replica.log().dir().to_owned()
    }
}
