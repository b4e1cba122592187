use std::io;
use std::sync::Arc;

use super::compaction::progress;
use super::error::{OpenError, ReadError};
use super::read::{find, read_error};
use super::segment::Segment;
use super::shared::{Files, InFolder, LogShared};
use super::walk::Walk;
use super::{Log, OffsetPosition};
use crate::DiskError;
use crate::producers::Producers;

impl Log {
    /// Limits recovery point and log start to what will be left of the log by [`Log::truncate_to`] or [`Log::reset_to`]. No flush raises
    /// them until that is done; the caller writes the checkpoints ([`crate::LogDir::checkpoint`]) and truncates then: a crash in between
    /// must not find records missing that a checkpoint calls durable, nor a crash later a log that ends before its start.
    ///
    /// The truncation is given up, and the limit gone, when something is appended, when the start is moved, when this node leads, and when
    /// the log takes no writes any more.
    pub fn prepare_truncation(&mut self, offset: i64) {
        if !self.failed {
            self.truncations += 1;
            self.shared.prepare_cut(self.left_by(offset));
        }
    }

    /// Where the log ends after a cut at `offset`: where the batch begins that holds it.
    fn left_by(&self, offset: i64) -> i64 {
        if offset >= self.end_offset {
            return offset;
        }
        let bound = self.bound(offset);
        let segment = self.segments.iter().find(|s| s.base_offset() == bound.segment_base);
        match segment.map(|segment| cut_at(segment, offset)) {
            Some(Ok((_, end))) => offset.min(end),
            // It cannot be read: it does not begin before its segment.
            _ => offset.min(bound.segment_base),
        }
        .max(0)
    }

    /// Cuts the log so that it ends at `offset` (a follower that has diverged), or where the batch that holds `offset`
    /// begins. Durable when it returns; the caller must have lowered the checkpoints first (see [`Log::prepare_truncation`]).
    /// Waits for a flush that is under way.
    ///
    /// # Errors
    /// As [`Log::read`] and [`Log::open`]. Neither the log nor its directory takes writes after an error: what is in memory may no
    /// longer be what is on disk. A log that takes none already is refused, and stays as it is.
    pub fn truncate_to(&mut self, offset: i64, now_ms: i64) -> Result<(), OpenError> {
        let first = self.segments.first().map_or(0, |first| first.base_offset());
        if offset < first && offset < self.end_offset {
            return Ok(self.reset_to(offset, now_ms)?);
        }
        let shared = Arc::clone(&self.shared);
        let folder = self.folder_to_cut(&shared)?;
        let files = folder.files();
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

    /// Drops all records and begins anew at `offset` (a follower whose leader no longer has what would come next). The
    /// caller must have lowered the checkpoints first (see [`Log::prepare_truncation`]). Waits for a flush that is under way.
    ///
    /// # Errors
    /// When files cannot be made or removed. As after [`Log::truncate_to`] no writes are taken any more then, but for want of room,
    /// or of descriptors, for the new segment: the log is as it was. A log that takes no writes already is refused.
    pub fn reset_to(&mut self, offset: i64, now_ms: i64) -> Result<(), DiskError> {
        let shared = Arc::clone(&self.shared);
        let folder = self.folder_to_cut(&shared)?;
        let files = folder.files();
        let checked = shared.failure().check(&self.dir);
        let new = checked.and_then(|()| Segment::create(&self.disk, &self.dir, offset));
        let reset = match new {
            Err(error) if error.is_transient() => return Err(error),
            new => new.and_then(|new| self.reset(&files, new, now_ms)),
        };
        drop(files);
        reset.inspect_err(|error| self.failed_for_good(error))
    }

    fn folder_to_cut<'a>(&self, shared: &'a LogShared) -> Result<InFolder<'a>, DiskError> {
        self.writable_folder(shared).ok_or_else(|| {
            let source = io::Error::other("the log takes no writes any more");
            DiskError::new("truncate", &self.dir, source)
        })
    }

    pub(super) fn truncation_failed(&mut self, error: &OpenError) {
        match error {
            OpenError::Disk(error) => self.failed_for_good(error),
            OpenError::Corrupt { path, .. } => {
                let source = io::Error::other(error.to_string());
                self.failed_for_good(&DiskError::new("truncate", path, source));
            }
        }
    }

    /// Even a full disk is no excuse: a part may have been done.
    fn failed_for_good(&mut self, error: &DiskError) {
        if !self.failed {
            self.shared.failure().record(error);
        }
        self.failed = true;
    }

    fn reset(&mut self, files: &Files, new: Segment, now_ms: i64) -> Result<(), DiskError> {
        let offset = new.base_offset();
        progress::lower(&*self.disk, &self.dir, &self.shared, 0)?;
        self.truncations += 1;
        self.hot.clear();
        self.unsynced.clear();
        // There is an active segment whatever fails from here on.
        let old = std::mem::replace(&mut self.segments, vec![Arc::new(new)]);
        // Newest first: a crash in between leaves no gap but the one before the new segment, which holds nothing yet.
        for old in old.iter().rev().filter(|old| old.base_offset() != offset) {
            old.remove(&*self.disk)?;
        }
        self.end_offset = offset;
        self.shared.set_start_offset(offset);
        // Nothing is there that could be missing; the log may yet begin anew at a smaller offset.
        self.shared.set_recovery_point(0);
        self.shared.clear_cut();
        self.active_since_ms = now_ms;
        self.shared.names().add();
        self.has_epochs_file = true;
        self.epochs.clear();
        self.producers = Producers::default();
        Producers::remove_all_snapshots(&*self.disk, &self.dir)?;
        if let Some(epochs) = self.epochs.unwritten(self.shared.epochs_written(), offset) {
            self.shared.write_epochs(files, &epochs, &*self.disk, &self.dir)?;
        }
        self.disk.sync_dir(&self.dir)
    }

    fn truncate(&mut self, offset: i64, now_ms: i64) -> Result<(), OpenError> {
        if offset >= self.end_offset {
            self.epochs.truncate_from_end(self.end_offset);
            self.shared.clear_cut();
            return Ok(());
        }
        let mut offset = offset;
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
            cut_at(&active, offset).map_err(super::open::open_error)?
        };
        offset = offset.min(end);
        if position < active.len() {
            self.cut(&active, position, offset)?;
        }
        self.end_offset = offset;
        self.shared.cut_made(offset);
        self.epochs.truncate_from_end(offset);
        let before = std::mem::take(&mut self.producers);
        let epochs = std::mem::take(&mut self.epochs);
        self.rebuild_state(Some(epochs), now_ms)?;
        self.producers.keep_ended(&before, offset);
        self.disk.sync_dir(&self.dir)?;
        Ok(())
    }

    fn cut(&self, active: &Segment, position: u64, offset: i64) -> Result<(), OpenError> {
        active.truncate(position)?;
        active.truncate_from(offset)?;
        // What the indexes no longer say of the timestamps comes from the batches after the last entry.
        let start = active.last_indexed_position().unwrap_or(0);
        active.scan(start, i64::MAX, self.config.index_interval_bytes, &mut |_| {})?;
        Ok(())
    }

    /// Where `offset` begins, looked up.
    ///
    /// # Errors
    /// As [`Log::read`].
    pub fn position_of(&self, offset: i64) -> Result<OffsetPosition, ReadError> {
        if offset >= self.end_offset {
            return Ok(self.end());
        }
        let at = self.segments.partition_point(|s| s.base_offset() <= offset).saturating_sub(1);
        let segment = &self.segments[at];
        let found = find(segment, offset, segment.len(), false)?.flatten();
        let position = found.map_or(segment.len(), |(position, _)| position);
        Ok(OffsetPosition { offset, segment_base: segment.base_offset(), position })
    }

    /// Forgets idempotent producers that have been silent for `expiration_ms`.
    pub fn expire_producers(&mut self, now_ms: i64, expiration_ms: i64) {
        self.producers.expire(now_ms, expiration_ms);
    }
}

/// Where a segment is cut so that it ends at an offset, and where it ends then: with its last batch, which may be earlier. The batch that
/// holds the offset goes, and what came before it may be compacted away.
fn cut_at(segment: &Segment, offset: i64) -> Result<(u64, i64), ReadError> {
    let found = find(segment, offset, segment.len(), false)?.flatten();
    let position = found.map_or(segment.len(), |(position, _)| position);
    let start = segment.boundary_before(position.saturating_sub(1), false)?.unwrap_or(0);
    let mut walk = Walk::new(&**segment.file(), start, position);
    let mut end = segment.base_offset();
    while let Some(header) = walk.peek().map_err(|e| read_error(segment, walk.position(), e))? {
        end = header.next_offset();
        walk.skip(&header);
    }
    Ok((position, end))
}
