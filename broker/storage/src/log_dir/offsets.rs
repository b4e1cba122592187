//! The checkpoint files.
//!
//! What is known of a partition before its log is opened.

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

/// What the checkpoint files say, or are about to say.
#[derive(Debug, Default)]
pub(super) struct Known {
    pub(super) recovery_points: BTreeMap<PartitionName, i64>,
    pub(super) start_offsets: BTreeMap<PartitionName, i64>,
    pub(super) high_watermarks: BTreeMap<PartitionName, i64>,
    /// The logs that are open.
    pub(super) open: BTreeMap<PartitionName, Arc<LogShared>>,
    /// Of which partitions this process has opened a log: they are as they should be, whatever the stop before was like, and that it
    /// was clean says nothing of them any more.
    pub(super) opened: BTreeSet<PartitionName>,
    /// Removed logs that the checkpoint files may still speak of, and which removal it was.
    pub(super) stale: BTreeMap<PartitionName, u64>,
    pub(super) removals: u64,
}

impl Known {
    pub(super) fn read(disk: &dyn Disk, dir: &Path) -> Result<Self, CheckpointError> {
        Ok(Self {
            recovery_points: checkpoint::read(disk, &dir.join(RECOVERY_POINTS))?,
            start_offsets: checkpoint::read(disk, &dir.join(START_OFFSETS))?,
            high_watermarks: checkpoint::read(disk, &dir.join(HIGH_WATERMARKS))?,
            ..Self::default()
        })
    }

    /// The partitions that the checkpoint files speak of.
    pub(super) fn named(&self) -> BTreeSet<PartitionName> {
        let files = [&self.recovery_points, &self.start_offsets, &self.high_watermarks];
        files.into_iter().flat_map(|file| file.keys().cloned()).collect()
    }

    pub(super) fn forget(&mut self, name: &PartitionName) {
        let had = [
            self.recovery_points.remove(name).is_some(),
            self.start_offsets.remove(name).is_some(),
            self.high_watermarks.remove(name).is_some(),
        ];
        if had.contains(&true) {
            self.removals += 1;
            self.stale.insert(name.clone(), self.removals);
        }
    }
}

impl LogDir {
    /// Writes the checkpoints of recovery points and log starts, as they are now in the logs that are open. A partition that
    /// could not be opened keeps its old entry.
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

    /// As [`LogDir::checkpoint`], with values that the caller gives. They must be of the logs that have these names now: who cannot be
    /// sure of that, because topics may be deleted and made anew meanwhile, calls that one. What it is not told of keeps its old
    /// entry.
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

    /// The values are taken under the lock that orders the writers of the files: one that was lowered before a truncation is never
    /// overwritten by an older one.
    fn write_offsets(&self, take: impl FnOnce(&mut Known)) -> Result<(), DiskError> {
        let _writing = self.writing.lock();
        let (recovery_points, start_offsets) = {
            let known = &mut *self.known.lock();
            take(known);
            (known.recovery_points.clone(), known.start_offsets.clone())
        };
        self.write_file(RECOVERY_POINTS, &recovery_points)?;
        self.write_file(START_OFFSETS, &start_offsets)
    }

    /// Writes the checkpoint of high watermarks ([`crate::Log::note_high_watermark`]), if any has changed. A partition of which none was
    /// noted keeps its old entry.
    ///
    /// # Errors
    /// As [`LogDir::write_high_watermarks`].
    pub fn checkpoint_high_watermarks(&self) -> Result<(), DiskError> {
        self.write_marks(|known| {
            let noted = known.open.iter();
            noted.filter_map(|(name, log)| Some((name.clone(), log.high_watermark()?))).collect()
        })
    }

    /// As [`LogDir::checkpoint_high_watermarks`], with values that the caller gives; the same holds for them as for those of
    /// [`LogDir::write_checkpoints`]. It is written again with the next change after an error.
    ///
    /// # Errors
    /// When the file cannot be written.
    pub fn write_high_watermarks(
        &self,
        offsets: impl IntoIterator<Item = (PartitionName, i64)>,
    ) -> Result<(), DiskError> {
        self.write_marks(|_| offsets.into_iter().collect())
    }

    fn write_marks(
        &self,
        take: impl FnOnce(&Known) -> Vec<(PartitionName, i64)>,
    ) -> Result<(), DiskError> {
        let _writing = self.writing.lock();
        let high_watermarks = {
            let known = &mut *self.known.lock();
            let mut changed = false;
            for (name, offset) in take(known) {
                changed |= known.high_watermarks.insert(name, offset) != Some(offset);
            }
            if !changed {
                return Ok(());
            }
            known.high_watermarks.clone()
        };
        self.write_file(HIGH_WATERMARKS, &high_watermarks)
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

    /// The high watermark that was written last, if any: at most what it was at the end.
    pub fn high_watermark(&self, topic: &str, partition: i32) -> Option<i64> {
        let name = (topic.to_owned(), partition);
        self.known.lock().high_watermarks.get(&name).copied()
    }

    /// Whether a partition had durable records, by its recovery point, and has no folder with a log in it that says whose it is:
    /// somebody has removed or emptied it, or the disk has lost it. Not so when this process has removed it, or has opened a new log in
    /// its place.
    ///
    /// # Errors
    /// When the folder cannot be read.
    pub fn has_lost(&self, topic: &str, partition: i32) -> Result<bool, DiskError> {
        let name = (topic.to_owned(), partition);
        let had_records = {
            let known = self.known.lock();
            let recovery_point = known.recovery_points.get(&name);
            !known.open.contains_key(&name) && recovery_point.is_some_and(|offset| *offset > 0)
        };
        let dir = self.folder(topic, partition);
        if !had_records || self.topic_id(&dir)?.is_none() {
            return Ok(had_records);
        }
        Ok(!self.disk.list(&dir)?.iter().any(|name| name.ends_with(LOG_SUFFIX)))
    }
}
