//! Recognizes logs that an administrator has moved between a node's log directories.
//!
//! The checkpoints of the old directory still name such a log, so it looks lost there, or short if an
//! older copy is in its place.

use std::collections::BTreeMap;
use std::path::PathBuf;

use storage::{DiskError, Folder, LogDir};

/// Returns the logs, each with its log directory, that a start replaces with a complete copy in another
/// directory. No log may have been opened, because that lowers its checkpoints.
pub(super) fn find_superseded(log_dirs: &[LogDir]) -> Result<Vec<(PathBuf, Folder)>, DiskError> {
    let mut superseded = Vec::new();
    for log_dir in log_dirs {
        for folder in log_dir.folders()? {
            let mut others = log_dirs.iter().filter(|other| other.path() != log_dir.path());
            if others.any(|other| supersedes(other, log_dir, &folder)) {
                superseded.push((log_dir.path().to_owned(), folder));
            }
        }
    }
    Ok(superseded)
}

/// Like a start, ignores a copy that cannot be read.
fn supersedes(other: &LogDir, log_dir: &LogDir, folder: &Folder) -> bool {
    let Ok(rival) = other.inspect_log(folder) else { return false };
    rival.exists()
        && log_dir
            .inspect_log(folder)
            .is_ok_and(|log| rival.is_newer_than(&log) && rival.end_offset() >= log.end_offset())
}

#[derive(Debug, Default)]
pub(super) struct MovedLogs {
    /// The offset that each log had reached in a directory that lacks it now.
    durable_offsets: BTreeMap<(String, i32), i64>,
    /// The end offset of each log that exists.
    end_offsets: BTreeMap<(String, i32), i64>,
}

impl MovedLogs {
    pub(super) fn add_missing(&mut self, topic: &str, partition: i32, durable_offset: i64) {
        let known = self.durable_offsets.entry((topic.to_owned(), partition)).or_default();
        *known = durable_offset.max(*known);
    }

    pub(super) fn add_existing(&mut self, topic: &str, partition: i32, end_offset: i64) {
        let known = self.end_offsets.entry((topic.to_owned(), partition)).or_default();
        *known = end_offset.max(*known);
    }

    /// Returns whether another directory has all records that a missing log is known to have had.
    pub(super) fn contains(&self, topic: &str, partition: i32) -> bool {
        let name = (topic.to_owned(), partition);
        match (self.durable_offsets.get(&name), self.end_offsets.get(&name)) {
            // A log counts as missing only if it had records, so an empty one cannot replace it.
            (Some(&durable), Some(&end)) => end > 0 && end >= durable,
            _ => false,
        }
    }
}
