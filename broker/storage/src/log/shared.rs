//! Log state shared with flushes, which run outside the owner's lock, and with checkpoints.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};

use parking_lot::{Mutex, MutexGuard, RwLock, RwLockReadGuard};
use planted_bugs::planted;

use super::claim::Claim;
use super::compaction::progress::Progress;
use super::segment::Segment;
use crate::dir_entries::DirEntries;
use crate::epochs::EpochsFile;
use crate::failure::LogDirFailure;
use crate::journal::{self, Journal};
use crate::{Disk, DiskError};

/// No high watermark has been noted.
const UNKNOWN: i64 = i64::MIN;
/// No truncation is prepared.
const NO_TRUNCATION: i64 = i64::MAX;

/// The shared state of one open log. Checkpoints are written from it, so they never describe an
/// earlier log of the same name.
#[derive(Debug)]
pub(crate) struct LogShared {
    recovery_point: AtomicI64,
    start_offset: AtomicI64,
    high_watermark: AtomicI64,
    /// The log end after the prepared truncation.
    truncation_limit: AtomicI64,
    compacted: Mutex<Progress>,
    /// The version of the leader epochs on disk.
    epochs_written: AtomicU64,
    /// Held shared to modify the directory's files, and exclusively to remove it.
    dir_lock: RwLock<()>,
    /// Whether the directory is being removed, after which another log may reuse its name.
    released: AtomicBool,
    files: Mutex<Files>,
    /// The directory's entries.
    names: DirEntries,
    claim: Claim,
    journal: Option<Arc<journal::Handle>>,
    failure: Arc<LogDirFailure>,
}

/// A guard for accessing the log's files by path. The log owns its directory while one is held.
#[derive(Debug)]
pub(super) struct DirGuard<'a> {
    shared: &'a LogShared,
    _lock: RwLockReadGuard<'a, ()>,
}

/// A token for exclusive flushing or truncation.
#[derive(Debug, Default)]
pub(super) struct Files(());

impl DirGuard<'_> {
    /// Waits for the flush that is running, if any.
    pub(super) fn files(&self) -> MutexGuard<'_, Files> {
        self.shared.files.lock()
    }
}

impl LogShared {
    pub(crate) fn new(
        failure: Arc<LogDirFailure>,
        claim: Claim,
        journal: Option<Arc<Journal>>,
    ) -> Arc<Self> {
        Arc::new(Self {
            recovery_point: AtomicI64::new(0),
            start_offset: AtomicI64::new(0),
            high_watermark: AtomicI64::new(UNKNOWN),
            truncation_limit: AtomicI64::new(NO_TRUNCATION),
            compacted: Mutex::default(),
            epochs_written: AtomicU64::new(0),
            dir_lock: RwLock::default(),
            released: AtomicBool::new(false),
            files: Mutex::default(),
            names: DirEntries::default(),
            claim,
            journal: journal.map(|journal| Arc::new(journal::Handle::new(journal))),
            failure,
        })
    }

    /// Returns the recovery point, capped by any prepared truncation.
    pub(crate) fn recovery_point(&self) -> i64 {
        self.capped(&self.recovery_point)
    }

    pub(super) fn set_recovery_point(&self, offset: i64) {
        self.recovery_point.store(offset, Ordering::Release);
    }

    pub(super) fn raise_recovery_point(&self, offset: i64) {
        self.recovery_point.fetch_max(offset, Ordering::AcqRel);
    }

    /// First offset that may be read.
    pub(super) fn start_offset(&self) -> i64 {
        self.start_offset.load(Ordering::Acquire)
    }

    /// Returns the log start offset, capped by any prepared truncation.
    pub(crate) fn start_to_checkpoint(&self) -> i64 {
        self.capped(&self.start_offset)
    }

    pub(super) fn set_start_offset(&self, offset: i64) {
        self.start_offset.store(offset, Ordering::Release);
    }

    pub(super) fn raise_start_offset(&self, offset: i64) {
        self.start_offset.fetch_max(offset, Ordering::AcqRel);
    }

    /// Reads the cap first: once it is cleared, the truncated offset is visible.
    fn capped(&self, offset: &AtomicI64) -> i64 {
        let truncation_limit = self.truncation_limit.load(Ordering::Acquire);
        offset.load(Ordering::Acquire).min(truncation_limit)
    }

    /// Caps checkpoints at `end` until the truncation completes or is abandoned.
    pub(super) fn begin_truncation(&self, end: i64) {
        self.truncation_limit.fetch_min(end, Ordering::AcqRel);
    }

    pub(super) fn is_capped(&self) -> bool {
        self.truncation_limit.load(Ordering::Acquire) != NO_TRUNCATION
    }

    /// Records a completed truncation to `end`.
    pub(super) fn finish_truncation(&self, end: i64) {
        self.recovery_point.fetch_min(end, Ordering::AcqRel);
        // As in Kafka. A start past the end would mark missing records as durable.
        self.start_offset.fetch_min(end, Ordering::AcqRel);
        self.clear_truncation();
    }

    /// Clears the cap after a truncation completes or is abandoned.
    pub(super) fn clear_truncation(&self) {
        if self.truncation_limit.load(Ordering::Relaxed) != NO_TRUNCATION {
            self.truncation_limit.store(NO_TRUNCATION, Ordering::Release);
        }
    }

    pub(super) fn compacted(&self) -> Progress {
        *self.compacted.lock()
    }

    pub(super) fn set_compacted(&self, progress: Progress) {
        *self.compacted.lock() = progress;
    }

    /// The high watermark that the log's owner has noted, if any.
    pub(crate) fn high_watermark(&self) -> Option<i64> {
        Some(self.high_watermark.load(Ordering::Acquire)).filter(|offset| *offset != UNKNOWN)
    }

    pub(super) fn note_high_watermark(&self, offset: i64) {
        let limit = self.truncation_limit.load(Ordering::Acquire);
        self.high_watermark.store(offset.min(limit), Ordering::Release);
    }

    /// Reads without the files lock, so planning does not wait for the previous flush.
    pub(super) fn epochs_written(&self) -> u64 {
        self.epochs_written.load(Ordering::Acquire)
    }

    /// Writes the leader epochs unless the file is newer. `_files` proves exclusive access.
    pub(super) fn write_epochs(
        &self,
        _files: &Files,
        epochs: &EpochsFile,
        disk: &dyn Disk,
        dir: &Path,
    ) -> Result<(), DiskError> {
        if epochs.version > self.epochs_written() {
            // This also syncs the directory.
            self.names.synced_by(|| epochs.write(disk, dir))?;
            self.epochs_written.store(epochs.version, Ordering::Release);
        }
        Ok(())
    }

    /// Returns a guard for modifying files, or `None` if the log has released its directory.
    pub(super) fn lock_dir(&self) -> Option<DirGuard<'_>> {
        let _lock = self.dir_lock.read();
        planted!(ReleasedDirModified, return Some(DirGuard { shared: self, _lock }));
        (!self.is_released()).then_some(DirGuard { shared: self, _lock })
    }

    /// Returns whether the log has released its directory.
    pub(super) fn is_released(&self) -> bool {
        self.released.load(Ordering::Acquire)
    }

    pub(super) fn names(&self) -> &DirEntries {
        &self.names
    }

    pub(super) fn claim(&self) -> &Claim {
        &self.claim
    }

    pub(super) fn journal(&self) -> Option<&Arc<journal::Handle>> {
        self.journal.as_ref()
    }

    /// Waits until the journal has no entry of the log, so that replay cannot undo a truncation.
    pub(super) fn drain_journal(&self) -> Result<(), DiskError> {
        planted!(TruncatedRecordsReplayed, return Ok(()));
        self.journal().map_or(Ok(()), |journal| journal.drain())
    }

    /// Waits until the journal has no entry of segments that compaction is about to replace.
    pub(super) fn drain_segments(&self, segments: &[Arc<Segment>]) -> Result<(), DiskError> {
        planted!(CompactedRecordsReplayed, return Ok(()));
        let files = segments.iter().map(|segment| &**segment.segment_file());
        self.journal().map_or(Ok(()), |journal| journal.drain_segments(files))
    }

    pub(super) fn failure(&self) -> &Arc<LogDirFailure> {
        &self.failure
    }

    /// Releases the directory before it is removed or renamed, waiting for in-flight operations.
    /// On success, the journal has no entry that replay could apply to a later log of this name.
    pub(crate) fn release_dir(&self) -> Result<(), DiskError> {
        // Set this first, so that a running compaction stops early.
        self.released.store(true, Ordering::Release);
        drop(self.dir_lock.write());
        planted!(RemovedLogReplayed, return Ok(()));
        self.journal().map_or(Ok(()), |journal| journal.close())
    }
}
