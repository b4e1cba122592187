//! How partitions that are gone vanish from the checkpoint files.
//!
//! That comes before their folders go: after a crash an entry without a folder would mean that the disk has lost a log
//! ([`LogDir::has_lost`]).

use super::LogDir;
use super::offsets::{HIGH_WATERMARKS, RECOVERY_POINTS, START_OFFSETS};
use crate::DiskError;
use crate::checkpoint::PartitionName;

impl LogDir {
    /// The partitions' folders are about to go, or to be other logs': waits until the logs that were open there change nothing more by
    /// their names, and drops what is known of them. The checkpoint files still have it: see [`LogDir::write_without`].
    pub(super) fn forget(&self, names: &[PartitionName]) {
        for name in names {
            let open = self.known.lock().open.remove(name);
            if let Some(log) = open {
                log.leave();
            }
            self.known.lock().forget(name);
        }
    }

    /// Drops what the checkpoint files say of partitions that `is_here` is false of: for the start, when the metadata is known. They
    /// were removed before a crash, or by a version that has left such entries.
    ///
    /// # Errors
    /// When a file cannot be written, for another reason than a full disk.
    pub fn forget_others(&self, is_here: impl Fn(&str, i32) -> bool) -> Result<(), DiskError> {
        let mut others = self.known.lock().named();
        others.retain(|(topic, partition)| !is_here(topic, *partition));
        let others: Vec<_> = others.into_iter().collect();
        self.forget(&others);
        self.write_without_if_room(&others)
    }

    /// As [`LogDir::write_without`], before folders are removed. A full disk does not keep them: that they go makes room, and the files
    /// are written with the next checkpoint.
    pub(super) fn write_without_if_room(&self, names: &[PartitionName]) -> Result<(), DiskError> {
        match self.write_without(names) {
            Err(error) if error.is_transient() => {
                tracing::warn!("the checkpoints still name partitions that are gone: {error}");
                Ok(())
            }
            other => other,
        }
    }

    /// Writes the checkpoint files without all partitions that were forgotten, if one of `names` may be there still.
    ///
    /// # Errors
    /// When a file cannot be written.
    pub(super) fn write_without(&self, names: &[PartitionName]) -> Result<(), DiskError> {
        #[cfg(feature = "planted")]
        if crate::planted::keeps_entries() {
            return Ok(());
        }
        let may_be_there = || {
            let known = self.known.lock();
            names.iter().any(|name| known.stale.contains_key(name))
        };
        // A new partition need not wait for whoever writes just now.
        if !may_be_there() {
            return Ok(());
        }
        let _writing = self.writing.lock();
        if !may_be_there() {
            return Ok(());
        }
        let (files, gone) = {
            let known = self.known.lock();
            let files = [
                (RECOVERY_POINTS, known.recovery_points.clone()),
                (START_OFFSETS, known.start_offsets.clone()),
                (HIGH_WATERMARKS, known.high_watermarks.clone()),
            ];
            (files, known.removals)
        };
        for (file, offsets) in &files {
            self.write_file(file, offsets)?;
        }
        self.known.lock().stale.retain(|_, removal| *removal > gone);
        Ok(())
    }
}
