//! The journal of a log directory, which makes appends to many logs durable with one sync.
//!
//! An append goes to its segment's buffer or page cache, where readers find it. A *commit* then
//! copies the new bytes of many segments to the journal and syncs only that. Later, a *checkpoint*
//! syncs the segments and discards their entries. After a crash, [`replay`] writes the remaining
//! entries back before any log is opened. The rest of this crate can therefore treat a journaled
//! record like a synced one.
//!
//! The journal has two files that take turns. Each turn is a *generation*: while one receives
//! commits, the previous one is checkpointed. If both are full, commits wait for the checkpoint.
//!
//! The journal may decline any entry, for example a large one or one on a full disk. The caller then
//! syncs the segment itself.
//!
//! # Invariants
//! - An entry holds bytes of one file at one position, and starts at or before the file's durable
//!   length. Entries of a file thus leave no gap, and agree where they overlap.
//! - While the journal has entries for a file, the file only grows or is deleted by retention.
//!   Truncation, compaction and the removal or move of a log first drain them ([`Handle`]). Replay
//!   therefore needs no rules for these operations, and keeps the entries of a log that is missing
//!   or ends before them ([`orphans`]).
//! - While the journal has entries, older releases reject the directory ([`version`]).
//! - One commit is written at a time, so only the last one can be torn.
//! - A failed write, sync or checkpoint fails the log directory.

mod file;
mod format;
mod generations;
mod handle;
mod limits;
pub(crate) mod orphans;
mod reader;
mod replay;
mod sync;
mod version;
mod writer;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use planted_bugs::planted;

use crate::buffered::Buffering;
use crate::failure::LogDirFailure;
use crate::{Disk, DiskError};
use sync::SegmentSyncer;
use writer::{Progress, Writer};

pub use handle::Entry;
pub(crate) use handle::Handle;
pub use limits::JournalLimits;
pub(crate) use reader::is_corruption;
pub(crate) use replay::{replay, replay_intact_entries, replay_orphans};
pub use version::VERSION_PREFIX;

/// The names of the journal's files in the log directory.
pub const FILE_NAMES: [&str; 2] = ["journal.0", "journal.1"];

/// The journal of one log directory.
#[derive(Debug)]
pub struct Journal {
    dir: PathBuf,
    failure: Arc<LogDirFailure>,
    max_entry_bytes: u64,
    buffering: Arc<Buffering>,
    /// Locked during each write to the journal's files.
    writer: Mutex<Writer>,
    /// Locked during a checkpoint, before `writer`.
    syncer: Mutex<SegmentSyncer>,
    /// The last generation that was checkpointed.
    checkpointed: AtomicU64,
}

impl Journal {
    /// Opens or creates the files, which [`replay`] must have emptied.
    pub(crate) fn start(
        disk: Arc<dyn Disk>,
        dir: &Path,
        failure: Arc<LogDirFailure>,
        limits: JournalLimits,
    ) -> Result<Self, DiskError> {
        let [first, second] = FILE_NAMES.map(|name| disk.open_direct(&dir.join(name)));
        let files = [first?, second?];
        disk.sync_dir(dir)?;
        let limits = limits.fit_to_volume(&*files[0]);
        Ok(Self {
            dir: dir.to_owned(),
            failure,
            max_entry_bytes: limits.max_entry_bytes,
            buffering: Buffering::new(
                limits.write_chunk_bytes,
                limits.write_buffer_bytes,
                limits.max_preallocated_segments,
            ),
            syncer: Mutex::new(SegmentSyncer::new(Arc::clone(&files[0]), &limits)),
            writer: Mutex::new(Writer::new(disk, dir, files, limits)),
            checkpointed: AtomicU64::default(),
        })
    }

    /// Makes entries durable, and returns for each whether it succeeded. The caller must sync the
    /// segments of the others, which also reports any failure of the log directory.
    pub fn commit(&self, entries: &[&Entry]) -> Vec<bool> {
        let mut committed = Vec::with_capacity(entries.len());
        while committed.len() < entries.len() {
            match self.commit_prefix(&entries[committed.len()..]) {
                Ok(prefix) => committed.extend(prefix),
                Err(error) => {
                    if !error.is_transient() {
                        self.failure.record(&error);
                    }
                    committed.resize(entries.len(), false);
                }
            }
        }
        committed
    }

    /// Commits as many entries as fit into one write. That may be none.
    fn commit_prefix(&self, entries: &[&Entry]) -> Result<Vec<bool>, DiskError> {
        self.failure.check(&self.dir)?;
        let progress = self.writer.lock().commit(self, entries)?;
        match progress {
            Progress::Committed(prefix) => self.failure.check(&self.dir).map(|()| prefix),
            Progress::Full { sealed } => self.checkpoint_through(sealed).map(|()| Vec::new()),
        }
    }

    /// Writes buffered appends to their segments, so that the files of idle partitions are current.
    ///
    /// # Errors
    /// If a write fails, which fails the log directory.
    pub fn write_buffers(&self) -> Result<(), DiskError> {
        if self.buffering.is_idle() || self.failure.has_failed() {
            return Ok(());
        }
        // A flush or a checkpoint is pending for any other segment with a buffer.
        let segments = self.writer.lock().generations.active_segments().to_vec();
        let written = segments.iter().try_for_each(|segment| segment.file().write_buffer());
        written.inspect_err(|error| self.failure.record(error))
    }

    /// Returns whether a sealed generation is waiting for [`Journal::checkpoint_sealed`].
    pub fn has_sealed(&self) -> bool {
        self.writer.lock().generations.sealed().is_some()
    }

    /// Checkpoints the sealed generation, if any.
    ///
    /// # Errors
    /// If a disk operation fails, which fails the log directory.
    pub fn checkpoint_sealed(&self) -> Result<(), DiskError> {
        let sealed = self.writer.lock().generations.sealed();
        self.checkpoint_through(sealed.unwrap_or(0))
    }

    /// Checkpoints all current entries. Unless the journal is busy, also frees its files, so that
    /// they do not keep copies of deleted records.
    ///
    /// # Errors
    /// As [`Journal::checkpoint_sealed`].
    pub fn checkpoint(&self) -> Result<(), DiskError> {
        let last = self.writer.lock().generations.last_used();
        self.checkpoint_through(last)?;
        self.writer.lock().trim().inspect_err(|error| self.failure.record(error))
    }

    fn checkpoint_through(&self, generation: u64) -> Result<(), DiskError> {
        let is_done = || self.checkpointed.load(Ordering::Acquire) >= generation;
        while !is_done() {
            let syncer = &mut *self.syncer.lock();
            if !is_done() {
                self.checkpoint_oldest(syncer)?;
            }
        }
        Ok(())
    }

    fn checkpoint_oldest(&self, syncer: &mut SegmentSyncer) -> Result<(), DiskError> {
        self.failure.check(&self.dir)?;
        let (generation, segments) = self.writer.lock().generations.begin_checkpoint();
        planted!(CheckpointSkipsSync, segments => Vec::new());
        let checkpointed = syncer.sync(&segments).and_then(|()| {
            self.failure.check(&self.dir)?;
            self.writer.lock().discard(generation)
        });
        checkpointed.inspect_err(|error| self.failure.record(error))?;
        self.checkpointed.store(generation, Ordering::Release);
        Ok(())
    }

    /// Checkpoints all entries, empties the files and declines further entries.
    pub(crate) fn close(&self) -> Result<(), DiskError> {
        self.writer.lock().stop_commits();
        planted!(JournalClosedEarly, return self.writer.lock().clear());
        self.checkpoint()?;
        self.writer.lock().clear()
    }

    /// Stops all writes, because another process may take over the directory.
    pub(crate) fn release(&self) {
        self.buffering.release();
        self.writer.lock().release();
    }
}
