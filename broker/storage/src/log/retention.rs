use std::sync::Arc;

use super::Log;
use super::shared::InFolder;
use crate::DiskError;
use crate::producers::Producers;

impl Log {
    /// Removes closed segments that retention lets go: older than `retention.ms` (by their largest timestamp),
    /// over `retention.bytes`, or before the log's start. Nothing past `high_watermark` goes. An active segment
    /// whose records are all too old is closed, and goes as well. Returns the number of segments removed: none of a log that takes no
    /// writes any more.
    ///
    /// # Errors
    /// When a file cannot be made or removed; what is removed stays so. After an error that is not transient the log takes no
    /// writes any more.
    pub fn apply_retention(
        &mut self,
        high_watermark: i64,
        now_ms: i64,
    ) -> Result<usize, DiskError> {
        let shared = Arc::clone(&self.shared);
        // Its folder may be another log's by now: who cleans up may not know yet that the topic was deleted.
        let Some(folder) = self.writable_folder(&shared) else { return Ok(0) };
        let removed = self.remove_expired(&folder, high_watermark, now_ms);
        removed.map_err(|error| self.disk_failed(error))
    }

    fn remove_expired(
        &mut self,
        folder: &InFolder<'_>,
        high_watermark: i64,
        now_ms: i64,
    ) -> Result<usize, DiskError> {
        // First of all: what they leave makes room for a new segment on a full disk.
        let mut removed = self.remove_closed(folder, high_watermark, now_ms)?;
        if self.config.delete && self.nothing_is_kept(now_ms) {
            unless_full(self.producers.write_snapshot(&*self.disk, &self.dir, self.end_offset))?;
            self.begin_segment(folder, now_ms)?;
            removed += self.remove_closed(folder, high_watermark, now_ms)?;
        }
        Ok(removed)
    }

    fn remove_closed(
        &mut self,
        folder: &InFolder<'_>,
        high_watermark: i64,
        now_ms: i64,
    ) -> Result<usize, DiskError> {
        let mut size = self.size();
        let mut count = 0;
        while count + 1 < self.segments.len() {
            let next_base = self.segments[count + 1].base_offset();
            let len = self.segments[count].len();
            let too_big = self.config.retention_bytes >= 0
                && size.saturating_sub(len) >= self.config.retention_bytes as u64;
            let policy = self.config.delete && (too_big || self.is_expired(count, now_ms));
            let deleted = next_base <= self.start_offset();
            if next_base > high_watermark || !(policy || deleted) {
                break;
            }
            size -= len;
            count += 1;
        }
        self.remove_first(folder, count)?;
        Ok(count)
    }

    /// Whether the active segment goes as well.
    fn nothing_is_kept(&self, now_ms: i64) -> bool {
        let last = self.segments.len() - 1;
        let has_records = self.segments[last].len() > 0;
        (has_records && self.config.retention_bytes == 0) || self.is_expired(last, now_ms)
    }

    /// By the newest timestamp; where no record has one, by when the file was written last.
    fn is_expired(&self, index: usize, now_ms: i64) -> bool {
        let segment = &self.segments[index];
        if self.config.retention_ms < 0 || segment.len() == 0 {
            return false;
        }
        let newest = match segment.max_timestamp() {
            0.. => Some(segment.max_timestamp()),
            _ => segment.file().modified_ms().ok().flatten(),
        };
        newest.is_some_and(|newest| now_ms.saturating_sub(newest) > self.config.retention_ms)
    }

    fn remove_first(&mut self, folder: &InFolder<'_>, count: usize) -> Result<(), DiskError> {
        let Some(first_left) = self.segments.get(count).map(|s| s.base_offset()) else {
            return Ok(());
        };
        if count == 0 {
            return Ok(());
        }
        unless_full(self.keep_epochs(folder))?;
        unless_full(self.keep_producers(first_left))?;
        // One by one, oldest first: a crash or an error in between leaves a log without a gap.
        for _ in 0..count {
            self.shared.raise_start_offset(self.segments[1].base_offset());
            let old = self.segments.remove(0);
            self.unsynced.retain(|s| s.base_offset() != old.base_offset());
            old.remove(&*self.disk)?;
        }
        // Not those up to the log's start: the batches before it are there still, and mean nothing without what was before them.
        Producers::remove_snapshots(&*self.disk, &self.dir, first_left)?;
        self.epochs.truncate_from_start(self.start_offset());
        Ok(())
    }

    /// Makes sure that the file of the leader epochs says when they began before the batches go that do.
    fn keep_epochs(&mut self, folder: &InFolder<'_>) -> Result<(), DiskError> {
        let unwritten = self.epochs.unwritten(self.shared.epochs_written(), self.end_offset);
        let Some(epochs) = unwritten else { return Ok(()) };
        self.shared.write_epochs(&folder.files(), &epochs, &*self.disk, &self.dir)
    }

    /// Makes sure that a snapshot of the producers is on the disk that needs no batch before `first_left`. Snapshots are not synced
    /// when they are written, and one that a crash has torn was dropped.
    pub(super) fn keep_producers(&self, first_left: i64) -> Result<(), DiskError> {
        if !Producers::sync_snapshots(&*self.disk, &self.dir, first_left)? {
            self.producers.write_snapshot(&*self.disk, &self.dir, self.end_offset)?;
            Producers::sync_snapshots(&*self.disk, &self.dir, first_left)?;
        }
        self.disk.sync_dir(&self.dir)
    }

    /// Moves the log's start (DeleteRecords). The caller makes it durable (checkpoint) before it answers.
    /// Clamped to the log's end; never moves back. Returns the new start.
    pub fn advance_start(&mut self, offset: i64) -> i64 {
        self.shared.clear_cut();
        self.shared.raise_start_offset(offset.min(self.end_offset));
        self.start_offset()
    }
}

/// What a full disk does not take of producers and leader epochs: retention makes room, and only a crash before the next flush would
/// show that it is missing.
fn unless_full(written: Result<(), DiskError>) -> Result<(), DiskError> {
    match written {
        Err(error) if error.is_transient() => {
            tracing::warn!("no room for producers and leader epochs before retention: {error}");
            Ok(())
        }
        other => other,
    }
}
