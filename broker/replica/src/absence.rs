//! Whether a follower was away for too long to go on where it has stopped.
//!
//! Compaction keeps what says that a record is deleted, or how a transaction ended, for `delete.retention.ms`. Who comes for it later never
//! learns of it: the record would be there again once this replica leads, and the transaction would run for ever. So its log begins anew, as
//! one does whose next records retention has removed.

use protocol::records::BatchHeader;

use crate::Replica;

/// No shorter absence counts: where `delete.retention.ms` is short, each restart of a broker would copy whole logs.
const MIN_ABSENCE_MS: i64 = 60 * 60 * 1000;

/// When a replica last had all that was committed, as far as is known.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LastComplete {
    /// At this time, ms since 1970.
    At(i64),
    /// A process before this one wrote to it last at this time, and it is not known whether it was complete.
    Opened(i64),
    /// It is being filled, and was given records last at this time. That may take however long it does, or it would never come to the end,
    /// but not pause for long.
    Filling(i64),
}

impl LastComplete {
    /// Of a replica whose log a process before this one wrote to.
    pub(crate) fn of_log(written_before_ms: Option<i64>) -> Self {
        written_before_ms.map_or(Self::Filling(i64::MAX), Self::Opened)
    }
}

impl Replica {
    /// `delete.retention.ms`: compaction keeps so long what says that a record is deleted, or how a transaction ended; for ever, unless this
    /// was called.
    pub fn set_delete_retention(&mut self, delete_retention_ms: i64) {
        self.delete_retention_ms = delete_retention_ms;
    }

    /// Notes whether this follower has all that was committed when its leader answered. One that is in sync always has; what the metadata
    /// says of that may be as old as the absence. `has_grown`: whether the answer has added records.
    pub(crate) fn note_complete(&mut self, high_watermark: i64, has_grown: bool, wall_ms: i64) {
        if self.log.end_offset() >= high_watermark {
            self.last_complete = LastComplete::At(wall_ms);
        } else if self.log.size() == 0 || (has_grown && self.is_being_filled(wall_ms)) {
            self.last_complete = LastComplete::Filling(wall_ms);
        }
    }

    /// Whether it goes on where it, or the process before this one, was interrupted a short while ago.
    fn is_being_filled(&self, wall_ms: i64) -> bool {
        matches!(self.last_complete, LastComplete::Opened(at_ms) | LastComplete::Filling(at_ms)
            if wall_ms.saturating_sub(at_ms) <= self.longest_absence_ms())
    }

    fn longest_absence_ms(&self) -> i64 {
        self.delete_retention_ms.max(MIN_ABSENCE_MS)
    }

    /// Whether something may be missing before or in this batch that says what became of older records.
    pub(crate) fn has_missed_deletions(&self, header: &BatchHeader, wall_ms: i64) -> bool {
        let (LastComplete::At(at_ms) | LastComplete::Opened(at_ms) | LastComplete::Filling(at_ms)) =
            self.last_complete;
        let is_compacted = header.base_offset > self.log.end_offset()
            || header.record_count <= header.last_offset_delta;
        is_compacted && wall_ms.saturating_sub(at_ms) > self.longest_absence_ms()
    }
}
