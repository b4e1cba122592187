//! Opens a log, and rebuilds its producer state and leader epochs.

use std::path::Path;
use std::sync::Arc;

use planted_bugs::planted;

use super::claim::Claim;
use super::compaction::progress;
use super::config::{HotBudget, LogConfig};
use super::error::OpenError;
use super::hot::HotTail;
use super::read::{find, read_error};
use super::segment::{LOG_SUFFIX, Segment, file_name};
use super::segments::{Listing, Opener, clean_up_dir};
use super::walk::Walk;
use super::{Log, LogShared, ReadError};
use crate::epochs::LeaderEpochs;
use crate::failure::LogDirFailure;
use crate::producers::Producers;
use crate::{Disk, DiskError, OpenMode};

/// A log's checkpointed state.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct OpenState {
    /// Everything before it was durable.
    pub recovery_point: i64,
    /// Log start offset.
    pub start_offset: i64,
    /// The last shutdown was clean: nothing needs to be scanned.
    pub clean: bool,
    /// Whether the directory was just created. Its entry and topic id are synced by the first
    /// flush, as they are after an unclean shutdown.
    pub is_new: bool,
}

/// A summary of log recovery.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RecoveryReport {
    /// Bytes whose batches were checked.
    pub scanned_bytes: u64,
    /// Bytes truncated from the unflushed tail.
    pub truncated_bytes: u64,
    /// The reason for the truncation.
    pub reason: Option<String>,
    /// Number of indexes rebuilt.
    pub indexes_rebuilt: u32,
}

impl Log {
    /// Opens an existing partition directory. After an unclean shutdown, data from the recovery
    /// point on is CRC-checked, truncated at the first bad batch and synced.
    ///
    /// # Errors
    /// [`OpenError::Corrupt`] when bytes before the recovery point are bad: nothing is changed
    /// then.
    pub fn open(
        disk: Arc<dyn Disk>,
        dir: &Path,
        config: LogConfig,
        state: OpenState,
        budget: HotBudget,
        now_ms: i64,
    ) -> Result<(Self, RecoveryReport), OpenError> {
        let shared =
            LogShared::new(Arc::new(LogDirFailure::default()), Claim::new(Arc::default()), None);
        Self::open_shared(disk, dir, config, state, (budget, shared), now_ms)
    }

    /// Like [`Log::open`], with state shared with the log directory.
    pub(crate) fn open_shared(
        disk: Arc<dyn Disk>,
        dir: &Path,
        config: LogConfig,
        state: OpenState,
        (budget, shared): (HotBudget, Arc<LogShared>),
        now_ms: i64,
    ) -> Result<(Self, RecoveryReport), OpenError> {
        let mut report = RecoveryReport::default();
        // Skip listing a new directory, since a topic may have thousands.
        let Listing { bases, first_txn_index_base, archived_below } =
            if state.is_new { Listing::default() } else { clean_up_dir(&*disk, dir)? };
        // Before anything is repaired.
        let written_before_ms = written_before(&*disk, dir, &bases)?;
        // After a writeback error, the kernel may have marked unwritten pages clean.
        let is_cache_suspect = !state.clean && shared.failure().is_marked()?;
        let opener = Opener { disk: &disk, dir, config: &config, state, is_cache_suspect };
        let (mut segments, mut end_offset) = opener.segments(&bases, &mut report)?;
        if segments.is_empty() || state.start_offset > end_offset {
            // The log is new, or DeleteRecords moved its start to the end.
            for segment in segments.drain(..) {
                segment.remove(&*disk)?;
            }
            if !state.is_new {
                // The snapshots do not cover the missing records before the log start.
                Producers::remove_all_snapshots(&*disk, dir)?;
            }
            end_offset = state.start_offset;
            let make = if bases.is_empty() { Segment::first } else { Segment::create };
            segments.push(Arc::new(make(&disk, dir, end_offset)?));
        }
        let recovered = !state.clean && report.scanned_bytes > 0;
        let first = segments[0].base_offset();
        let is_offloaded = archived_below.is_some_and(|end| first <= end);
        planted!(ArchivedStartForgotten, is_offloaded => false);
        shared.set_start_offset(state.start_offset.max(if is_offloaded { 0 } else { first }));
        let is_empty = segments.iter().all(|segment| segment.len() == 0);
        shared.set_recovery_point(if is_empty {
            // As after `Log::reset_to`: the log may yet begin at a smaller offset.
            0
        } else if state.clean {
            end_offset
        } else {
            state.recovery_point.min(end_offset)
        });
        planted!(RecoveredTailUnsynced, shared.set_recovery_point(end_offset));
        // Count a directory entry for the existing file.
        shared.names().add();
        // A clean shutdown skips logs that never had a record.
        if state.clean && !state.is_new && end_offset != 0 {
            shared.claim().mark_durable();
        }
        let mut log = Self {
            disk: disk.clone(),
            dir: dir.to_owned(),
            config,
            segments,
            end_offset,
            shared,
            unsynced: Vec::new(),
            has_epochs_file: !bases.is_empty(),
            active_since_ms: now_ms,
            written_before_ms,
            hot: HotTail::new(budget),
            producers: Producers::default(),
            first_txn_index_base,
            epochs: LeaderEpochs::default(),
            archived_below,
            unsaved_producers: None,
            truncations: 0,
            acks_after_flush: false,
            failed: false,
        };
        if !state.is_new {
            log.shared.set_compacted(progress::read(&*log.disk, &log.dir)?.up_to(end_offset));
            let epochs = LeaderEpochs::load(&*log.disk, &log.dir)?;
            log.has_epochs_file |= epochs.is_some();
            log.rebuild_state(epochs, now_ms)?;
            log.complete_aborted(now_ms)?;
        }
        if recovered {
            log.shared.set_recovery_point(log.recovery_point().min(end_offset - 1).max(0));
            log.flush()?;
        }
        Ok((log, report))
    }

    /// Rebuilds producer state and leader epochs from a snapshot, `epochs` and later batches.
    /// Without `epochs`, scans all batches.
    pub(super) fn rebuild_state(
        &mut self,
        epochs: Option<LeaderEpochs>,
        now_ms: i64,
    ) -> Result<(), OpenError> {
        // Include batches before the log start (DeleteRecords), since their producers may still be
        // active.
        let first = self.segments.first().map_or(0, |segment| segment.base_offset());
        let held = (first, self.end_offset);
        let stored = Producers::load(&*self.disk, &self.dir, held, now_ms)?;
        let (producers, snapshot) = self.or_unsaved(stored, now_ms);
        self.producers = producers;
        // The epochs' file is as new as the last flush; a snapshot may be newer.
        let mut from = snapshot.min(self.recovery_point()).max(first);
        match epochs {
            Some(epochs) => {
                self.epochs = epochs;
                // Rebuild from the batches, since a flush may have overwritten a truncation of the
                // epochs before the crash.
                self.epochs.truncate_from_end(from.min(self.end_offset));
            }
            None => {
                self.epochs = LeaderEpochs::default();
                from = first;
            }
        }
        for segment in &self.segments {
            let end = segment.len();
            if end == 0 {
                continue;
            }
            let found = find(segment, from, end, false).map_err(open_error)?.flatten();
            let Some((position, _)) = found else { continue };
            let mut walk = Walk::new(segment.file(), position, end);
            loop {
                let header = walk.peek();
                let header =
                    header.map_err(|e| open_error(read_error(segment, walk.position(), e)))?;
                let Some(header) = header else { break };
                if header.base_offset >= snapshot {
                    let marker = walk.marker(&header);
                    let marker =
                        marker.map_err(|e| open_error(read_error(segment, walk.position(), e)))?;
                    self.producers.update(&header, marker, now_ms);
                }
                let epoch = header.partition_leader_epoch;
                if self.epochs.latest().is_none_or(|latest| latest < epoch) {
                    self.epochs.assign(epoch, header.base_offset);
                }
                walk.skip(&header);
            }
        }
        Ok(())
    }

    /// Copies the log start, producer state, compaction progress and leader epochs from `other`,
    /// which must have the same end offset.
    pub fn take_state_of(&mut self, other: &Log) {
        self.producers = other.producers.clone();
        self.epochs.copy_from(&other.epochs);
        self.has_epochs_file = true;
        self.advance_start(other.start_offset());
        if other.is_offloaded() {
            self.shared.set_start_offset(other.start_offset());
        }
        self.shared.set_compacted(other.shared.compacted());
    }

    /// Persists the compaction progress.
    pub(crate) fn write_compaction_progress(&self) -> Result<(), DiskError> {
        match self.shared.compacted() {
            nothing if nothing == Default::default() => Ok(()),
            reached => progress::write(&*self.disk, &self.dir, reached),
        }
    }
}

/// Returns the modification time of the latest segment.
fn written_before(disk: &dyn Disk, dir: &Path, bases: &[i64]) -> Result<Option<i64>, DiskError> {
    let Some(last) = bases.last() else { return Ok(None) };
    disk.open(&dir.join(file_name(*last, LOG_SUFFIX)), OpenMode::Read)?.modified_ms()
}

pub(super) fn open_error(error: ReadError) -> OpenError {
    match error {
        ReadError::Disk(error) => OpenError::Disk(error),
        ReadError::Corrupt { path, position, reason } => {
            OpenError::Corrupt { path, position, reason: reason.to_string() }
        }
        ReadError::OutOfRange { offset, .. } => OpenError::Corrupt {
            path: Default::default(),
            position: 0,
            reason: format!("offset {offset} is missing"),
        },
    }
}
