//! The checkpoint files.

use std::collections::BTreeMap;

use super::LogDir;
use super::known::Known;
use crate::DiskError;
use crate::checkpoint::{self, PartitionName};

pub(super) const RECOVERY_POINTS: &str = "recovery-point-offset-checkpoint";
pub(super) const HIGH_WATERMARKS: &str = "replication-offset-checkpoint";
pub(super) const START_OFFSETS: &str = "log-start-offset-checkpoint";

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
}
