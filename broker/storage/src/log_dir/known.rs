//! What is known of a partition before its log is opened.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use super::LogDir;
use super::offsets::{HIGH_WATERMARKS, RECOVERY_POINTS, START_OFFSETS};
use crate::checkpoint::{self, CheckpointError, PartitionName};
use crate::log::{LOG_SUFFIX, LogShared};
use crate::{Disk, DiskError};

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
