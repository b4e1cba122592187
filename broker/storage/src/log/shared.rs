//! Log state shared with flushes, which run outside the owner's lock, and with checkpoints.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};

use parking_lot::{Mutex, RwLock, RwLockReadGuard, RwLockWriteGuard};
use planted_bugs::planted;

use super::claim::Claim;
use super::compaction::progress::Progress;
use super::syncing::Syncs;
use crate::epochs::EpochsFile;
use crate::failure::LogDirFailure;
use crate::names::Names;
use crate::{Disk, DiskError};

/// No high watermark has been noted.
const UNKNOWN: i64 = i64::MIN;
/// No truncation is prepared.
const NO_CUT: i64 = i64::MAX;

/// The shared state of one open log. Checkpoints are written from it, so they never describe an
/// earlier log of the same name.
#[derive(Debug)]
pub(crate) struct LogShared {
    recovery_point: AtomicI64,
    start_offset: AtomicI64,
    high_watermark: AtomicI64,
    /// The log end after the prepared truncation.
    cut: AtomicI64,
    compacted: Mutex<Progress>,
    /// The version of the leader epochs on disk.
    epochs_written: AtomicU64,
    /// Held shared to modify the directory's files, and exclusively to remove it.
    folder: RwLock<()>,
    /// Whether the directory is being removed, after which another log may reuse its name.
    left: AtomicBool,
    files: RwLock<Files>,
    /// The directory's entries.
    names: Names,
    claim: Claim,
    syncs: Syncs,
    failure: Arc<LogDirFailure>,
}

/// A guard for accessing the log's files by path. The log owns its directory while one is held.
#[derive(Debug)]
pub(super) struct InFolder<'a> {
    shared: &'a LogShared,
    _stays: RwLockReadGuard<'a, ()>,
}

/// A token for exclusive flushing or truncation. Syncs of only the active segment share it.
#[derive(Debug, Default)]
pub(super) struct Files(());

impl InFolder<'_> {
    /// Waits for the flushes that are under way, if any.
    pub(super) fn files(&self) -> RwLockWriteGuard<'_, Files> {
        self.shared.files.write()
    }

    /// Takes shared access, waiting only for an exclusive holder.
    pub(super) fn files_to_sync(&self) -> RwLockReadGuard<'_, Files> {
        self.shared.files.read()
    }
}

impl LogShared {
    pub(crate) fn new(failure: Arc<LogDirFailure>, claim: Claim) -> Arc<Self> {
        Arc::new(Self {
            recovery_point: AtomicI64::new(0),
            start_offset: AtomicI64::new(0),
            high_watermark: AtomicI64::new(UNKNOWN),
            cut: AtomicI64::new(NO_CUT),
            compacted: Mutex::default(),
            epochs_written: AtomicU64::new(0),
            folder: RwLock::default(),
            left: AtomicBool::new(false),
            files: RwLock::default(),
            names: Names::default(),
            claim,
            syncs: Syncs::default(),
            failure,
        })
    }

    /// Returns the recovery point, capped by any prepared truncation.
    pub(crate) fn recovery_point(&self) -> i64 {
        self.limited(&self.recovery_point)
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
        self.limited(&self.start_offset)
    }

    pub(super) fn set_start_offset(&self, offset: i64) {
        self.start_offset.store(offset, Ordering::Release);
    }

    pub(super) fn raise_start_offset(&self, offset: i64) {
        self.start_offset.fetch_max(offset, Ordering::AcqRel);
    }

    /// Reads the cap first: once it is cleared, the truncated offset is visible.
    fn limited(&self, offset: &AtomicI64) -> i64 {
        let cut = self.cut.load(Ordering::Acquire);
        offset.load(Ordering::Acquire).min(cut)
    }

    /// Caps checkpoints at `end` until the truncation completes or is abandoned.
    pub(super) fn prepare_cut(&self, end: i64) {
        self.cut.fetch_min(end, Ordering::AcqRel);
    }

    /// Records a completed truncation to `end`.
    pub(super) fn cut_made(&self, end: i64) {
        self.recovery_point.fetch_min(end, Ordering::AcqRel);
        // As in Kafka. A start past the end would mark missing records as durable.
        self.start_offset.fetch_min(end, Ordering::AcqRel);
        self.clear_cut();
    }

    /// Clears the cap after a truncation completes or is abandoned.
    pub(super) fn clear_cut(&self) {
        if self.cut.load(Ordering::Relaxed) != NO_CUT {
            self.cut.store(NO_CUT, Ordering::Release);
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
        self.high_watermark.store(offset, Ordering::Release);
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
    pub(super) fn in_dir(&self) -> Option<InFolder<'_>> {
        let _stays = self.folder.read();
        planted!(ReleasedDirModified, return Some(InFolder { shared: self, _stays }));
        (!self.has_left()).then_some(InFolder { shared: self, _stays })
    }

    /// Returns whether the log has released its directory.
    pub(super) fn has_left(&self) -> bool {
        self.left.load(Ordering::Acquire)
    }

    pub(super) fn names(&self) -> &Names {
        &self.names
    }

    pub(super) fn claim(&self) -> &Claim {
        &self.claim
    }

    pub(super) fn syncs(&self) -> &Syncs {
        &self.syncs
    }

    pub(super) fn failure(&self) -> &Arc<LogDirFailure> {
        &self.failure
    }

    /// Releases the directory before it is removed or renamed, waiting for in-flight operations.
    pub(crate) fn leave(&self) {
        // Set this first, so that a running compaction stops early.
        self.left.store(true, Ordering::Release);
        drop(self.folder.write());
    }
}
