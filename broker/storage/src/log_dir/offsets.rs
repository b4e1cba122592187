//! The checkpoint files.
//!
//! Checkpointed partition state, available before logs are opened.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use super::LogDir;
use crate::checkpoint::{self, CheckpointError, PartitionName};
use crate::log::{LOG_SUFFIX, LogShared};
use crate::{Disk, DiskError};

pub(super) const RECOVERY_POINTS: &str = "recovery-point-offset-checkpoint";
pub(super) const HIGH_WATERMARKS: &str = "replication-offset-checkpoint";
pub(super) const START_OFFSETS: &str = "log-start-offset-checkpoint";
/// The logs that may lack their latest records, each with its last high watermark.
pub(super) const INCOMPLETE_LOGS: &str = "incomplete-log-checkpoint";
/// The recovery point of a log with records, after damage to the checkpoint.
pub(super) const UNKNOWN_RECOVERY_POINT: i64 = -1;

/// The current and pending contents of the checkpoint files.
#[derive(Debug, Default)]
pub(super) struct Checkpoints {
    pub(super) recovery_points: BTreeMap<PartitionName, i64>,
    /// Whether [`LogDir::checkpoint_recovery_points`] has changes that it has not written.
    are_recovery_points_dirty: bool,
    pub(super) start_offsets: BTreeMap<PartitionName, i64>,
    pub(super) high_watermarks: BTreeMap<PartitionName, i64>,
    /// Whether `high_watermarks` has changed since its file was written.
    are_high_watermarks_dirty: bool,
    pub(super) incomplete: BTreeMap<PartitionName, i64>,
    /// Whether `incomplete` has changed since its file was written.
    is_incomplete_dirty: bool,
    /// The logs whose journal entries could not be applied ([`super::orphans`]).
    pub(super) orphaned: BTreeSet<PartitionName>,
    /// Those of `orphaned` that are present, but which the entries do not continue. They count as
    /// incomplete. Each start determines them again, because the original may have returned.
    pub(super) outdated: BTreeSet<PartitionName>,
    pub(super) open: BTreeMap<PartitionName, Arc<LogShared>>,
    /// Partitions opened by this process, to which the last shutdown's state no longer applies.
    pub(super) opened: BTreeSet<PartitionName>,
    /// Removed logs that may still be in the checkpoint files, with their removal numbers.
    pub(super) stale: BTreeMap<PartitionName, u64>,
    pub(super) removals: u64,
}

impl Checkpoints {
    pub(super) fn read(disk: &dyn Disk, dir: &Path) -> Result<Self, CheckpointError> {
        Ok(Self {
            recovery_points: checkpoint::read(disk, &dir.join(RECOVERY_POINTS))?,
            start_offsets: checkpoint::read(disk, &dir.join(START_OFFSETS))?,
            high_watermarks: checkpoint::read(disk, &dir.join(HIGH_WATERMARKS))?,
            incomplete: checkpoint::read(disk, &dir.join(INCOMPLETE_LOGS))?,
            ..Self::default()
        })
    }

    /// Returns the partitions listed in the checkpoints, and those with orphaned entries.
    pub(super) fn listed_partitions(&self) -> BTreeSet<PartitionName> {
        let files =
            [&self.recovery_points, &self.start_offsets, &self.high_watermarks, &self.incomplete];
        files.into_iter().flat_map(BTreeMap::keys).chain(&self.orphaned).cloned().collect()
    }

    pub(super) fn mark_incomplete(&mut self, name: PartitionName, committed: i64) {
        let high_watermark = self.high_watermarks.get(&name).copied().unwrap_or(0);
        let known = self.incomplete.entry(name).or_default();
        *known = high_watermark.max(committed).max(*known);
        self.is_incomplete_dirty = true;
    }

    /// Returns whether the log was incomplete.
    pub(super) fn mark_complete(&mut self, name: &PartitionName) -> bool {
        let was_incomplete = self.incomplete.remove(name).is_some();
        self.is_incomplete_dirty |= was_incomplete;
        was_incomplete
    }

    pub(super) fn forget_orphans(&mut self, name: &PartitionName) {
        self.orphaned.remove(name);
        self.outdated.remove(name);
    }

    pub(super) fn forget(&mut self, name: &PartitionName) {
        let had = [
            self.recovery_points.remove(name).is_some(),
            self.start_offsets.remove(name).is_some(),
            self.high_watermarks.remove(name).is_some(),
            self.mark_complete(name),
        ];
        if had.contains(&true) {
            self.removals += 1;
            self.stale.insert(name.clone(), self.removals);
        }
    }
}

impl LogDir {
    /// Writes the checkpoints of recovery points and log starts, as they are now in the logs that
    /// are open. A partition that could not be opened keeps its old entry.
    ///
    /// # Errors
    /// When a file cannot be written.
    pub fn checkpoint(&self) -> Result<(), DiskError> {
        self.write_offsets(|known| {
            for (name, log) in &known.open {
                known.recovery_points.insert(name.clone(), log.recovery_point());
                known.start_offsets.insert(name.clone(), log.start_to_checkpoint());
            }
        })
    }

    /// Checkpoints the recovery points if any changed. Flushes no log.
    ///
    /// # Errors
    /// When the file cannot be written. The next call retries.
    #[doc(hidden)]
    pub fn checkpoint_recovery_points(&self) -> Result<(), DiskError> {
        let _writing = self.writing.lock();
        let recovery_points = {
            let known = &mut *self.known.lock();
            for (name, log) in &known.open {
                let offset = log.recovery_point();
                if known.recovery_points.get(name).copied().unwrap_or(0) != offset {
                    known.recovery_points.insert(name.clone(), offset);
                    known.are_recovery_points_dirty = true;
                }
            }
            if !known.are_recovery_points_dirty {
                return Ok(());
            }
            known.recovery_points.clone()
        };
        self.write_file(RECOVERY_POINTS, &recovery_points)?;
        self.known.lock().are_recovery_points_dirty = false;
        Ok(())
    }

    /// Like [`LogDir::checkpoint`] with explicit values, which must belong to the current logs. Do
    /// not use this if topics may be recreated concurrently. Omitted partitions keep their entries.
    ///
    /// # Errors
    /// When a file cannot be written.
    pub fn write_checkpoints(
        &self,
        offsets: impl IntoIterator<Item = (PartitionName, i64, i64)>,
    ) -> Result<(), DiskError> {
        self.write_offsets(|known| {
            for (name, recovery_point, start_offset) in offsets {
                known.recovery_points.insert(name.clone(), recovery_point);
                known.start_offsets.insert(name, start_offset);
            }
        })
    }

    /// Reads the values under the writer lock, so a value lowered for a truncation is never
    /// overwritten by a stale one.
    fn write_offsets(&self, take: impl FnOnce(&mut Checkpoints)) -> Result<(), DiskError> {
        let _writing = self.writing.lock();
        let (recovery_points, start_offsets) = {
            let known = &mut *self.known.lock();
            take(known);
            (known.recovery_points.clone(), known.start_offsets.clone())
        };
        self.write_file(RECOVERY_POINTS, &recovery_points)?;
        self.write_file(START_OFFSETS, &start_offsets)?;
        self.write_incomplete_logs()
    }

    /// Writes the list of incomplete logs if it has changed. The caller holds the writer lock.
    pub(super) fn write_incomplete_logs(&self) -> Result<(), DiskError> {
        let incomplete = {
            let known = &mut *self.known.lock();
            if !std::mem::take(&mut known.is_incomplete_dirty) {
                return Ok(());
            }
            known.incomplete.clone()
        };
        let written = self.write_file(INCOMPLETE_LOGS, &incomplete);
        written.inspect_err(|_| self.known.lock().is_incomplete_dirty = true)
    }

    /// Checkpoints the high watermarks ([`crate::Log::note_high_watermark`]) if any changed.
    /// Partitions without one keep their entries.
    ///
    /// # Errors
    /// As [`LogDir::write_high_watermarks`].
    pub fn checkpoint_high_watermarks(&self) -> Result<(), DiskError> {
        self.update_high_watermarks(|known| {
            let open_logs = known.open.iter();
            open_logs
                .filter_map(|(name, log)| Some((name.clone(), log.high_watermark()?)))
                .collect()
        })
    }

    /// Like [`LogDir::checkpoint_high_watermarks`] with explicit values, restricted as for
    /// [`LogDir::write_checkpoints`]. A failed write is retried by the next call.
    ///
    /// # Errors
    /// When the file cannot be written.
    pub fn write_high_watermarks(
        &self,
        offsets: impl IntoIterator<Item = (PartitionName, i64)>,
    ) -> Result<(), DiskError> {
        self.update_high_watermarks(|_| offsets.into_iter().collect())
    }

    fn update_high_watermarks(
        &self,
        take: impl FnOnce(&Checkpoints) -> Vec<(PartitionName, i64)>,
    ) -> Result<(), DiskError> {
        let _writing = self.writing.lock();
        let high_watermarks = {
            let known = &mut *self.known.lock();
            for (name, offset) in take(known) {
                let previous = known.high_watermarks.insert(name, offset);
                known.are_high_watermarks_dirty |= previous != Some(offset);
            }
            if !known.are_high_watermarks_dirty {
                return Ok(());
            }
            known.high_watermarks.clone()
        };
        self.write_file(HIGH_WATERMARKS, &high_watermarks)?;
        self.known.lock().are_high_watermarks_dirty = false;
        Ok(())
    }

    pub(super) fn write_file(
        &self,
        name: &str,
        offsets: &BTreeMap<PartitionName, i64>,
    ) -> Result<(), DiskError> {
        let path = self.path.join(name);
        self.failure.check(&path)?;
        let written = checkpoint::write(&*self.disk, &path, offsets);
        if let Err(error) = &written
            && !error.is_transient()
        {
            self.failure.record(error);
        }
        written
    }

    /// Returns the last checkpointed high watermark, a lower bound on the final one.
    pub fn high_watermark(&self, topic: &str, partition: i32) -> Option<i64> {
        let name = (topic.to_owned(), partition);
        self.known.lock().high_watermarks.get(&name).copied()
    }

    /// Returns whether a partition's recovery point or the journal shows durable records but its
    /// directory, log or topic id is missing.
    /// `false` if this process removed or replaced the log.
    ///
    /// # Errors
    /// If the directory cannot be read.
    pub fn has_lost(&self, topic: &str, partition: i32) -> Result<bool, DiskError> {
        let name = (topic.to_owned(), partition);
        let had_records = {
            let known = self.known.lock();
            let recovery_point = known.recovery_points.get(&name);
            !known.open.contains_key(&name)
                && (recovery_point.is_some_and(|offset| *offset != 0)
                    || known.orphaned.contains(&name))
        };
        let dir = self.partition_dir(topic, partition);
        if !had_records || self.topic_id(&dir)?.is_none() {
            return Ok(had_records);
        }
        Ok(!self.disk.list(&dir)?.iter().any(|name| name.ends_with(LOG_SUFFIX)))
    }
}
