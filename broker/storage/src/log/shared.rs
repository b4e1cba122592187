//! What a log shares with its flushes, which run without its owner's lock, and with the checkpoints of its directory.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};

use parking_lot::{Mutex, RwLock, RwLockReadGuard, RwLockWriteGuard};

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

/// One open log's. The directory writes its checkpoints from here: what they say of a partition is true of the log that is
/// open now, and never of one that had its name before.
#[derive(Debug)]
pub(crate) struct LogShared {
    recovery_point: AtomicI64,
    start_offset: AtomicI64,
    high_watermark: AtomicI64,
    /// Where the log will end after the truncation that is prepared.
    cut: AtomicI64,
    compacted: Mutex<Progress>,
    /// Which state of the leader epochs their file has.
    epochs_written: AtomicU64,
    /// Held by everybody who changes something in the folder, and alone by who takes the folder away.
    folder: RwLock<()>,
    /// The folder is gone, or is about to be: another log may soon have one of that name.
    left: AtomicBool,
    files: RwLock<Files>,
    /// Of the files in the folder.
    names: Names,
    claim: Claim,
    syncs: Syncs,
    failure: Arc<LogDirFailure>,
}

/// The right to make, write, sync and remove files in the log's folder by their names. The folder stays this log's as long as anybody
/// has it.
#[derive(Debug)]
pub(super) struct InFolder<'a> {
    shared: &'a LogShared,
    _stays: RwLockReadGuard<'a, ()>,
}

/// The right to be the only one who flushes or cuts the log's files. Those who only sync the active segment share it.
#[derive(Debug, Default)]
pub(super) struct Files(());

impl InFolder<'_> {
    /// Waits for the flushes that are under way, if any.
    pub(super) fn files(&self) -> RwLockWriteGuard<'_, Files> {
        self.shared.files.write()
    }

    /// Waits only for who has the files alone.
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

    /// Everything before it is durable, and is left by the truncation that is prepared.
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

    /// What a checkpoint says of the log's start: no more than the end that the truncation that is prepared leaves.
    pub(crate) fn start_to_checkpoint(&self) -> i64 {
        self.limited(&self.start_offset)
    }

    pub(super) fn set_start_offset(&self, offset: i64) {
        self.start_offset.store(offset, Ordering::Release);
    }

    pub(super) fn raise_start_offset(&self, offset: i64) {
        self.start_offset.fetch_max(offset, Ordering::AcqRel);
    }

    /// The limit is read first: when it is gone, the offset that the truncation has left is there.
    fn limited(&self, offset: &AtomicI64) -> i64 {
        let cut = self.cut.load(Ordering::Acquire);
        offset.load(Ordering::Acquire).min(cut)
    }

    /// The log is about to be truncated to `end`: until that is done or given up, no checkpoint says more than what will be left.
    pub(super) fn prepare_cut(&self, end: i64) {
        self.cut.fetch_min(end, Ordering::AcqRel);
    }

    /// The log ends at `end` now.
    pub(super) fn cut_made(&self, end: i64) {
        self.recovery_point.fetch_min(end, Ordering::AcqRel);
        // As in Kafka: a start past the end would call records durable that are not there.
        self.start_offset.fetch_min(end, Ordering::AcqRel);
        self.clear_cut();
    }

    /// No truncation that was prepared before will be made: it is done, or nobody wants it any more.
    pub(super) fn clear_cut(&self) {
        if self.cut.load(Ordering::Relaxed) != NO_CUT {
            self.cut.store(NO_CUT, Ordering::Release);
        }
    }

    /// How far compaction has come.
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

    /// Read without the right to the files: a plan need not wait for the flush before it.
    pub(super) fn epochs_written(&self) -> u64 {
        self.epochs_written.load(Ordering::Acquire)
    }

    /// Writes the file of the leader epochs, unless it has a newer state. `_files` shows that nobody else does.
    pub(super) fn write_epochs(
        &self,
        _files: &Files,
        epochs: &EpochsFile,
        disk: &dyn Disk,
        dir: &Path,
    ) -> Result<(), DiskError> {
        if epochs.version > self.epochs_written() {
            // That syncs the folder as well.
            self.names.synced_by(|| epochs.write(disk, dir))?;
            self.epochs_written.store(epochs.version, Ordering::Release);
        }
        Ok(())
    }

    /// The right to change files by their names; `None` once the log has left its folder.
    pub(super) fn in_folder(&self) -> Option<InFolder<'_>> {
        let _stays = self.folder.read();
        #[cfg(feature = "planted")]
        if crate::planted::ignores_leaving() {
            return Some(InFolder { shared: self, _stays });
        }
        (!self.has_left()).then_some(InFolder { shared: self, _stays })
    }

    /// Whether the log has left its folder.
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

    /// The log's folder is about to be removed or renamed: from here on the log changes nothing there. Waits for the flush, or whatever
    /// else is under way.
    pub(crate) fn leave(&self) {
        // First, so that a run of compaction need not come to its end.
        self.left.store(true, Ordering::Release);
        drop(self.folder.write());
    }
}
