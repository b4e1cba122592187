//! Recognizes logs that an administrator has moved between a node's log directories.
//!
//! The checkpoints of the old directory still name such a log, so it looks lost there.

use std::collections::BTreeMap;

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
