use std::io;
use std::sync::Arc;

use super::compaction::progress;
use super::error::{OpenError, ReadError};
use super::producer_state::Boundary;
use super::read::position_of;
use super::segment::Segment;
use super::shared::{DirGuard, Files, LogShared};
use super::verify::{Item, Verifier};
use super::{Log, OffsetPosition};
use crate::DiskError;
use crate::producers::Producers;

/// The fate of the records in a removed segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Removal {
    Delete,
    /// They stay readable in the archive.
    Offload,
}

impl Log {
    /// Caps the recovery point and log start for a coming [`Log::truncate_to`] or
    /// [`Log::reset_to`], so that flushes cannot raise them. The caller then writes the checkpoints
    /// ([`crate::LogDir::checkpoint`]) and truncates. A crash thus never leaves a checkpoint beyond
    /// the log end.
    ///
    /// An append, a log start change, becoming leader or a log failure abandons the truncation and
    /// clears the cap.
    pub fn prepare_truncation(&mut self, offset: i64) {
        if !self.failed {
            self.truncations += 1;
            self.shared.begin_truncation(self.end_after_truncation(offset));
        }
    }

    /// Returns whether the cap of [`Log::prepare_truncation`] is absent, so that a checkpoint may be
    /// too high. Returns `false` for a failed log, which rejects the truncation itself.
    #[doc(hidden)]
    pub fn needs_truncation_prepared(&self) -> bool {
        !self.failed && !self.shared.is_capped()
    }

    /// Returns the log end after truncating at `offset`: the start of its batch.
    fn end_after_truncation(&self, offset: i64) -> i64 {
        if offset >= self.end_offset {
            return offset;
        }
        let bound = self.bound(offset);
        let segment = self.segments.iter().find(|s| s.base_offset() == bound.segment_base);
        match segment.map(|segment| truncation_point(segment, offset)) {
            Some(Ok((_, end))) => offset.min(end),
            // If it is unreadable, the segment base is a lower bound.
            _ => offset.min(bound.segment_base),
        }
        .max(0)
    }

    /// Durably truncates a divergent log to the start of the batch containing `offset`. The caller
    /// must lower the checkpoints first (see [`Log::prepare_truncation`]). Waits for in-flight
    /// flushes.
    ///
    /// # Errors
    /// As [`Log::read`] and [`Log::open`]. An error fails the log and its directory, since memory
    /// and disk may disagree. An already failed log returns an error and is unchanged.
    pub fn truncate_to(&mut self, offset: i64, now_ms: i64) -> Result<(), OpenError> {
        let first = self.segments.first().map_or(0, |first| first.base_offset());
        if offset < first && offset < self.end_offset {
            return Ok(self.reset_to(offset, now_ms)?);
        }
        let shared = Arc::clone(&self.shared);
        let dir_guard = self.lock_dir_for_truncation(&shared)?;
        let files = dir_guard.files();
        let truncated = match shared.failure().check(&self.dir) {
            Ok(()) => self.truncate(offset, now_ms),
            Err(error) => Err(error.into()),
        };
        drop(files);
        if let Err(error) = &truncated {
            self.truncation_failed(error);
        }
        truncated
    }

    /// Deletes all records and restarts at `offset`, for a follower behind the leader's log start.
    /// The caller must lower the checkpoints first (see [`Log::prepare_truncation`]). Waits for
    /// in-flight flushes.
    ///
    /// # Errors
    /// If the log has failed or a file operation fails. This is fatal as for [`Log::truncate_to`],
    /// except that lack of space or descriptors for the new segment changes nothing.
    pub fn reset_to(&mut self, offset: i64, now_ms: i64) -> Result<(), DiskError> {
        let shared = Arc::clone(&self.shared);
        let dir_guard = self.lock_dir_for_truncation(&shared)?;
        let files = dir_guard.files();
        let checked = shared.failure().check(&self.dir).and_then(|()| shared.drain_journal());
        // The new segment may reuse the file, so a pending flush must have nothing left to write.
        let checked = checked.and_then(|()| self.active().file().write_buffer());
        let new = checked.and_then(|()| Segment::create(&self.disk, &self.dir, offset));
        let reset = match new {
            Err(error) if error.is_transient() => return Err(error),
            new => new.and_then(|new| self.reset(&files, new, now_ms)),
        };
        drop(files);
        reset.inspect_err(|error| self.failed_permanently(error))
    }

    pub(super) fn lock_dir_for_truncation<'a>(
        &self,
        shared: &'a LogShared,
    ) -> Result<DirGuard<'a>, DiskError> {
        self.writable_dir(shared).ok_or_else(|| {
            let source = io::Error::other("the log no longer accepts writes");
            DiskError::new("truncate", &self.dir, source)
        })
    }

    pub(super) fn truncation_failed(&mut self, error: &OpenError) {
        match error {
            OpenError::Disk(error) => self.failed_permanently(error),
            OpenError::Corrupt { path, .. } => {
                let source = io::Error::other(error.to_string());
                self.failed_permanently(&DiskError::new("truncate", path, source));
            }
        }
    }

    /// Fails the log even on a full disk, since the operation may be partly done.
    pub(super) fn failed_permanently(&mut self, error: &DiskError) {
        if !self.failed {
            self.shared.failure().record(error);
        }
        self.failed = true;
    }

    fn reset(&mut self, files: &Files, new: Segment, now_ms: i64) -> Result<(), DiskError> {
        let offset = new.base_offset();
        progress::lower(&*self.disk, &self.dir, &self.shared, 0)?;
        self.move_first_segment(None)?;
        self.truncations += 1;
        self.hot.clear();
        self.unsynced.clear();
        // Keep an active segment even if later steps fail.
        let old = std::mem::replace(&mut self.segments, vec![Arc::new(new)]);
        // Newest first: a crash in between leaves no gap but the one before the new segment, which
        // holds nothing yet.
        for old in old.iter().rev() {
            if old.base_offset() == offset {
                old.mark_removed();
            } else {
                old.remove(&*self.disk)?;
            }
        }
        self.end_offset = offset;
        self.shared.set_start_offset(offset);
        // An empty log has nothing to lose and may still restart at a lower offset.
        self.shared.set_recovery_point(0);
        self.shared.clear_truncation();
        self.active_since_ms = now_ms;
        self.shared.names().add();
        self.has_epochs_file = true;
        self.epochs.clear();
        self.producers = Producers::default();
        self.unsaved_producers = None;
        Producers::remove_all_snapshots(&*self.disk, &self.dir)?;
        self.remove_archived_mark()?;
        if let Some(epochs) = self.epochs.unwritten(self.shared.epochs_written(), offset) {
            self.shared.write_epochs(files, &epochs, &*self.disk, &self.dir)?;
        }
        self.disk.sync_dir(&self.dir)
    }

    fn truncate(&mut self, offset: i64, now_ms: i64) -> Result<(), OpenError> {
        if offset >= self.end_offset {
            self.epochs.truncate_from_end(self.end_offset);
            self.shared.clear_truncation();
            return Ok(());
        }
        let mut offset = offset;
        self.shared.drain_journal()?;
        progress::lower(&*self.disk, &self.dir, &self.shared, offset)?;
        self.truncations += 1;
        self.hot.clear();
        // Newest first: a crash in between leaves no gap.
        while self.segments.len() > 1 && self.active().base_offset() >= offset {
            if let Some(segment) = self.segments.pop() {
                self.unsynced.retain(|s| s.base_offset() != segment.base_offset());
                segment.remove(&*self.disk)?;
            }
        }
        let active = self.active().clone();
        self.unsynced.retain(|s| s.base_offset() != active.base_offset());
        let (position, end) = if active.base_offset() >= offset {
            (0, offset)
        } else {
            truncation_point(&active, offset)?
        };
        offset = offset.min(end);
        if position < active.len() {
            self.cut(&active, position, offset)?;
        } else {
            active.integrity().truncate(position, offset);
        }
        self.end_offset = offset;
        self.shared.finish_truncation(offset);
        self.epochs.truncate_from_end(offset);
        let before = std::mem::take(&mut self.producers);
        let epochs = std::mem::take(&mut self.epochs);
        self.rebuild_state(Some(epochs), now_ms)?;
        self.producers.restore_ended(&before, offset);
        self.disk.sync_dir(&self.dir)?;
        Ok(())
    }

    fn cut(&self, active: &Segment, position: u64, offset: i64) -> Result<(), OpenError> {
        active.truncate(position, offset)?;
        active.truncate_from(offset)?;
        // Rescan the batches after the last index entry to restore the timestamps.
        active.index_tail(self.config.index_interval_bytes, |_| true)?;
        Ok(())
    }

    /// Looks up the physical position of `offset`.
    ///
    /// # Errors
    /// As [`Log::read`].
    pub fn position_of(&self, offset: i64) -> Result<OffsetPosition, ReadError> {
        if offset >= self.end_offset {
            return Ok(self.end());
        }
        let at = self.segments.partition_point(|s| s.base_offset() <= offset).saturating_sub(1);
        let segment = &self.segments[at];
        let position = position_of(segment, offset)?;
        Ok(OffsetPosition { offset, segment_base: segment.base_offset(), position })
    }

    /// Expires idempotent producers that have been idle for `expiration_ms`.
    pub fn expire_producers(&mut self, now_ms: i64, expiration_ms: i64) {
        self.producers.expire(now_ms, expiration_ms);
    }

    /// Deletes closed segments below `high_watermark` that exceed `retention.ms` (by max timestamp)
    /// or `retention.bytes`, or precede the log start. A fully expired active segment is rolled and
    /// deleted too. Returns the number deleted, which is 0 for a failed log.
    ///
    /// # Errors
    /// If a file operation fails. Earlier deletions stand, and a non-transient error fails the log.
    pub fn apply_retention(
        &mut self,
        high_watermark: i64,
        now_ms: i64,
    ) -> Result<usize, DiskError> {
        let shared = Arc::clone(&self.shared);
        // The topic may have been deleted and the directory reused by another log.
        let Some(dir_guard) = self.writable_dir(&shared) else { return Ok(0) };
        let removed = self.remove_expired(&dir_guard, high_watermark, now_ms);
        removed.map_err(|error| self.disk_failed(error))
    }

    fn remove_expired(
        &mut self,
        dir_guard: &DirGuard<'_>,
        high_watermark: i64,
        now_ms: i64,
    ) -> Result<usize, DiskError> {
        // Delete first, to free space for a new segment on a full disk.
        let mut removed = self.remove_closed(dir_guard, high_watermark, now_ms)?;
        if self.applies_retention() && self.is_fully_expired(now_ms) {
            self.roll_for_deletion(dir_guard, now_ms)?;
            removed += self.remove_closed(dir_guard, high_watermark, now_ms)?;
        }
        Ok(removed)
    }

    /// Returns whether the retention limits apply to the segments. While older records are in the
    /// archive, the log start passes those first.
    fn applies_retention(&self) -> bool {
        self.config.delete && !self.is_offloaded()
    }

    pub(super) fn roll_for_deletion(
        &mut self,
        dir_guard: &DirGuard<'_>,
        now_ms: i64,
    ) -> Result<(), DiskError> {
        ignore_disk_full(self.snapshot_producers())?;
        self.begin_segment(dir_guard, now_ms)
    }

    fn remove_closed(
        &mut self,
        dir_guard: &DirGuard<'_>,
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
            let is_expired = self.is_expired(count, self.config.retention_ms, now_ms);
            let policy = self.applies_retention() && (too_big || is_expired);
            let deleted = next_base <= self.start_offset();
            if next_base > high_watermark || !(policy || deleted) {
                break;
            }
            size -= len;
            count += 1;
        }
        self.remove_first(dir_guard, count, Removal::Delete)?;
        Ok(count)
    }

    /// Returns whether the active segment should be deleted too.
    fn is_fully_expired(&self, now_ms: i64) -> bool {
        let last = self.segments.len() - 1;
        let has_records = self.segments[last].len() > 0;
        (has_records && self.config.retention_bytes == 0)
            || self.is_expired(last, self.config.retention_ms, now_ms)
    }

    /// Checks the max timestamp, or the modification time if there is none.
    pub(super) fn is_expired(&self, index: usize, retention_ms: i64, now_ms: i64) -> bool {
        let segment = &self.segments[index];
        if retention_ms < 0 {
            return false;
        }
        if segment.len() == 0 {
            // A closed segment is empty only if its records are missing. They precede the next one's.
            return index + 1 < self.segments.len()
                && self.is_expired(index + 1, retention_ms, now_ms);
        }
        let modified_ms = || segment.file().inner().modified_ms().ok().flatten();
        let needs_repair = segment.integrity().needs_repair();
        let newest = match segment.max_timestamp() {
            ..0 => modified_ms(),
            // The maximum may lack the damaged batches, and a deletion spreads to the intact replicas.
            timestamp if needs_repair => modified_ms().max(Some(timestamp)),
            timestamp => Some(timestamp),
        };
        newest.is_some_and(|newest| now_ms.saturating_sub(newest) > retention_ms)
    }

    pub(super) fn remove_first(
        &mut self,
        dir_guard: &DirGuard<'_>,
        count: usize,
        removal: Removal,
    ) -> Result<(), DiskError> {
        let Some(first_retained) = self.segments.get(count).map(|s| s.base_offset()) else {
            return Ok(());
        };
        self.save_unsaved_producers()?;
        if count == 0 {
            return Ok(());
        }
        ignore_disk_full(self.persist_epochs(dir_guard))?;
        let rebuilt = match self.sync_or_rebuild_snapshot(first_retained) {
            // Retention must continue, because it frees file descriptors.
            Err(error) if error.is_transient() && removal == Removal::Delete => None,
            rebuilt => rebuilt?,
        };
        let boundary = Boundary { offset: first_retained, rebuilt };
        let saved = self.save_producers(&boundary);
        self.unsaved_producers = saved.is_err().then_some(boundary);
        ignore_disk_full(saved)?;
        match self.move_first_segment(Some(first_retained)) {
            Err(error) if error.is_transient() => self.move_first_segment(None)?,
            moved => moved?,
        }
        // One by one, oldest first: a crash or an error in between leaves a log without a gap.
        for _ in 0..count {
            if removal == Removal::Delete {
                self.shared.raise_start_offset(self.segments[1].base_offset());
            }
            let old = self.segments.remove(0);
            self.unsynced.retain(|s| s.base_offset() != old.base_offset());
            old.remove(&*self.disk)?;
        }
        // Keep snapshots for the remaining batches before the log start, which depend on them.
        Producers::remove_snapshots(&*self.disk, &self.dir, first_retained)?;
        self.epochs.truncate_from_start(self.start_offset());
        self.save_unsaved_producers()
    }

    /// Persists the leader epochs before deleting the batches they could be rebuilt from.
    pub(super) fn persist_epochs(&mut self, dir_guard: &DirGuard<'_>) -> Result<(), DiskError> {
        let unwritten = self.epochs.unwritten(self.shared.epochs_written(), self.end_offset);
        let Some(epochs) = unwritten else { return Ok(()) };
        self.shared.write_epochs(&dir_guard.files(), &epochs, &*self.disk, &self.dir)
    }

    /// Moves the log's start (DeleteRecords). The caller makes it durable (checkpoint) before it
    /// answers. Clamped to the log's end; never moves back. Returns the new start.
    pub fn advance_start(&mut self, offset: i64) -> i64 {
        self.shared.clear_truncation();
        self.shared.raise_start_offset(offset.min(self.end_offset));
        self.start_offset()
    }
}

/// Returns the truncation position for `offset` and the resulting end offset. That may be lower,
/// since the containing batch is dropped, and earlier ones may be compacted away or damaged.
fn truncation_point(segment: &Segment, offset: i64) -> Result<(u64, i64), DiskError> {
    let mut verifier = Verifier::new(segment).skipping_trusted().near(offset)?;
    let mut point = (verifier.position(), verifier.next_offset());
    while let Some(item) = verifier.next()?
        && verifier.next_offset() <= offset
    {
        if let Item::Batch(..) = item {
            point = (verifier.position(), verifier.next_offset());
        }
    }
    Ok(point)
}

/// Ignores a full disk when saving producers or epochs. Retention frees space, and only a crash
/// before they are saved again would expose the gap.
fn ignore_disk_full(written: Result<(), DiskError>) -> Result<(), DiskError> {
    match written {
        Err(error) if error.is_transient() => {
            tracing::warn!(
                "no disk space to save producer state and leader epochs before retention: {error}"
            );
            Ok(())
        }
        other => other,
    }
}
