//! Recreates a partition directory that was deleted or emptied while its log was open.

use std::sync::Arc;

use super::Log;
use super::integrity::Defect;
use super::segment::Segment;
use crate::DiskError;
use crate::log_dir::{METADATA_FILE, partition_metadata};

impl Log {
    /// Restores the directory if its topic id is missing, and marks the missing segments for a repair.
    ///
    /// # Errors
    /// If a file operation fails. The call can be repeated.
    #[doc(hidden)]
    pub fn restore_dir(&mut self, topic_id: &str) -> Result<(), DiskError> {
        let shared = Arc::clone(&self.shared);
        let Some(dir_guard) = self.writable_dir(&shared) else { return Ok(()) };
        let metadata = self.dir.join(METADATA_FILE);
        let parent = self.dir.with_file_name("");
        // A log directory that has vanished may be an unmounted volume.
        if self.disk.exists(&metadata)? || !self.disk.exists(&parent)? {
            return Ok(());
        }
        tracing::error!(log = %self.dir.display(), "recreating a deleted partition directory");
        self.disk.create_dir(&self.dir)?;
        self.disk.sync_dir(&parent)?;
        for segment in &self.segments {
            if segment.len() > 0 && !self.disk.exists(segment.path())? {
                let integrity = &mut *segment.integrity();
                integrity.add_defect(Defect::Deleted);
                integrity.has_unreadable_bytes = true;
            }
        }
        if self.active().len() == 0 {
            // A repair rewrites only closed segments, and an empty one cannot be closed.
            let active = Segment::create(&self.disk, &self.dir, self.active().base_offset())?;
            if self.active().aborted(|index| index.has_file()) {
                active.aborted(|index| index.require_file());
            }
            self.segments.pop();
            self.segments.push(Arc::new(active));
        }
        self.first_segment = None;
        self.record_first_segment()?;
        self.archived_below = None;
        self.mark_if_offloaded()?;
        let first_indexed = std::mem::replace(&mut self.first_txn_index_base, i64::MAX);
        let recorded = self.record_txn_index(first_indexed, true);
        self.first_txn_index_base = first_indexed;
        recorded?;
        self.epochs.mark_dirty();
        self.persist_epochs(&dir_guard)?;
        // Last, because a restart treats a log without its topic id as lost, and not as complete.
        self.disk.write_file_atomically(&metadata, partition_metadata(topic_id).as_bytes())
    }
}
