//! Records that a replica takes from the archive instead of a leader.

use protocol::records::Batch;
use storage::DiskError;
use storage::log::{AppendError, ArchivedPrefix};

use crate::{FetchPosition, Replica};

impl Replica {
    /// Makes an empty log continue after archived records, unless this replica leads or the follower's
    /// `position` is stale. Returns whether it did.
    ///
    /// # Errors
    /// As [`storage::Log::resume_after`].
    #[doc(hidden)]
    pub fn resume_after(
        &mut self,
        position: Option<&FetchPosition>,
        prefix: ArchivedPrefix,
        wall_ms: i64,
    ) -> Result<bool, DiskError> {
        let is_due = !self.is_leader() && position.is_none_or(|position| self.is_current(position));
        if !is_due || !self.log.resume_after(prefix, wall_ms)? {
            return Ok(false);
        }
        self.durable = self.log.end();
        self.clamp_to_log();
        Ok(true)
    }

    /// Appends a batch of a restore unchanged, before the replica has a role. An empty log starts at
    /// `start`, even if compaction has left a gap there, or at the batch if that begins earlier.
    ///
    /// # Errors
    /// [`AppendError`].
    #[doc(hidden)]
    pub fn append_restored(
        &mut self,
        batch: &Batch,
        start: i64,
        wall_ms: i64,
    ) -> Result<(), AppendError> {
        self.skip_restored(batch.header().base_offset.min(start), wall_ms)?;
        self.log.append_as_follower(batch, wall_ms).map(drop)
    }

    /// Sets the log start offset of a restored log, which has no records if it ends before `start`.
    ///
    /// # Errors
    /// [`AppendError`].
    #[doc(hidden)]
    pub fn start_restored_at(&mut self, start: i64, wall_ms: i64) -> Result<(), AppendError> {
        self.skip_restored(start, wall_ms)?;
        self.log.advance_start(start);
        self.clamp_to_log();
        Ok(())
    }

    /// Commits the whole log of a replica without a role, whose records come from a restore point.
    #[doc(hidden)]
    pub fn commit_restored(&mut self) {
        if !self.is_leader() && !self.is_follower() {
            self.set_high_watermark(self.log.end());
        }
    }

    /// Moves an empty log to `offset`.
    fn skip_restored(&mut self, offset: i64, wall_ms: i64) -> Result<(), AppendError> {
        if self.is_leader() || self.is_follower() {
            return Err(AppendError::Failed);
        }
        if self.log.size() == 0 && !self.log.is_offloaded() && self.log.end_offset() < offset {
            self.log.reset_to(offset, wall_ms)?;
            self.clamp_to_log();
        }
        Ok(())
    }
}
