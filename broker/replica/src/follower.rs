//! Whether a follower was away for too long to go on where it has stopped.
//!
//! Compaction keeps what says that a record is deleted, or how a transaction ended, for `delete.retention.ms`. Who comes for it later never
//! learns of it: the record would be there again once this replica leads, and the transaction would run for ever. So its log begins anew, as
//! one does whose next records retention has removed.

use bytes::Bytes;
use protocol::records::{Batch, BatchHeader, RecordsError, batches};
use storage::log::{AppendError, OpenError};
use thiserror::Error;

use crate::{Changed, Divergence, Replica};

/// What a follower does next.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NextFetch {
    /// Fetch.
    From(FetchPosition),
    /// Flush first: a fetch would say that more is on disk than is.
    AfterFlush,
    /// It follows nobody, or its log takes no writes.
    None,
}

/// Where a follower fetches.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FetchPosition {
    /// The leader's node id.
    pub leader: i32,
    /// Its epoch.
    pub leader_epoch: i32,
    /// The follower's end: it holds everything before.
    pub offset: i64,
    /// Epoch of its last record, -1 without one.
    pub last_fetched_epoch: i32,
    /// Start of its log.
    pub log_start_offset: i64,
}

/// What a leader answered to a fetch at `position`.
#[derive(Debug, Clone)]
pub struct FromLeader {
    /// The fetch.
    pub position: FetchPosition,
    /// How far records are committed.
    pub high_watermark: i64,
    /// Start of the leader's log.
    pub log_start_offset: i64,
    /// Batches; the last one may be cut off in its middle.
    pub records: Bytes,
}

/// Why records from the leader were not taken. What came before the bad batch was.
#[derive(Debug, Error)]
pub enum TakeError {
    /// A batch is not one, or its CRC does not match.
    #[error("the leader sent a bad batch at offset {offset}")]
    Corrupt {
        /// The log's end before it.
        offset: i64,
        /// What is wrong.
        #[source]
        reason: RecordsError,
    },
    /// A batch does not begin where the log ends.
    #[error("the leader sent a batch at offset {got} where {expected} was expected")]
    Gap {
        /// Its first offset.
        got: i64,
        /// The log's end.
        expected: i64,
    },
    /// All records here are before the start of the leader's log, and its first batch reaches back among them: they are to be
    /// dropped ([`Replica::out_of_range`]).
    #[error("the leader's log starts at offset {start}, in the middle of a batch")]
    BeforeStart {
        /// Where the leader's log starts.
        start: i64,
    },
    /// This replica was away for so long that records may have been deleted without a trace: all are to be dropped
    /// ([`Replica::out_of_range`]).
    #[error(
        "this replica was offline for longer than delete.retention.ms: it is rebuilt from the \
         leader so that deleted records do not reappear"
    )]
    MissedDeletions {
        /// Where the leader's log starts.
        start: i64,
    },
    /// A batch claims an epoch that its sender did not have, or one older than what is before it.
    #[error(
        "the leader of epoch {leader_epoch} sent a batch of epoch {got} after one of epoch {last}"
    )]
    Epoch {
        /// The batch's.
        got: i32,
        /// Of the last batch in the log.
        last: i32,
        /// The leader's.
        leader_epoch: i32,
    },
    /// The log refused.
    #[error(transparent)]
    Append(#[from] AppendError),
}

/// A cut that a follower has to make before it goes on: [`Replica::prepare`] it, write the checkpoint of recovery points, then
/// [`Replica::truncate`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Truncation {
    leader_epoch: i32,
    /// Where the log ended when it was decided.
    end: i64,
    cut: Cut,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Cut {
    /// Drop what is at or after it.
    From(i64),
    /// Drop everything and begin there.
    Anew(i64),
}

impl std::fmt::Display for Truncation {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.cut {
            Cut::From(offset) => write!(f, "truncated to offset {offset}"),
            Cut::Anew(offset) => write!(f, "reset to offset {offset}"),
        }
    }
}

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
    /// Where this replica has to fetch next, if it follows.
    pub fn next_fetch(&self) -> NextFetch {
        if !self.is_follower() || self.log.is_failed() {
            return NextFetch::None;
        }
        let held = self.held().offset;
        #[cfg(feature = "planted")]
        let held = if self.has(crate::Planted::FetchBeforeFlush) { i64::MAX } else { held };
        if held < self.log.end_offset() {
            return NextFetch::AfterFlush;
        }
        NextFetch::From(FetchPosition {
            leader: self.assignment.leader,
            leader_epoch: self.assignment.leader_epoch,
            offset: self.log.end_offset(),
            last_fetched_epoch: self.log.epochs().latest().unwrap_or(-1),
            log_start_offset: self.log.start_offset(),
        })
    }

    /// Appends what the leader sent, as it is; learns high watermark and log start. Answers to an older epoch, or to a
    /// position that is no longer the log's end, are ignored.
    ///
    /// # Errors
    /// [`TakeError`].
    pub fn take(&mut self, answer: &FromLeader, wall_ms: i64) -> Result<Changed, TakeError> {
        let position = &answer.position;
        if !self.is_current(position) {
            return Ok(Changed::default());
        }
        self.note_complete(answer.high_watermark, false, wall_ms);
        let mut taken = Ok(());
        for batch in batches(answer.records.clone()) {
            taken = self.take_batch(batch, answer, wall_ms);
            if taken.is_err() {
                break;
            }
        }
        if let Err(error @ (TakeError::BeforeStart { .. } | TakeError::MissedDeletions { .. })) =
            taken
        {
            return Err(error);
        }
        let has_grown = self.log.end_offset() > position.offset;
        self.note_complete(answer.high_watermark, has_grown, wall_ms);
        let committed = self.learn_high_watermark(answer.high_watermark);
        // Never past what is committed: a leader's start is not.
        let start = answer.log_start_offset.min(self.high_watermark.offset);
        if start > self.log.start_offset() {
            self.log.advance_start(start);
        }
        taken.map(|()| Changed { committed, ..Changed::default() })
    }

    fn take_batch(
        &mut self,
        batch: Result<Batch, RecordsError>,
        answer: &FromLeader,
        wall_ms: i64,
    ) -> Result<(), TakeError> {
        let leader_epoch = answer.position.leader_epoch;
        let end = self.log.end_offset();
        let corrupt = |reason| TakeError::Corrupt { offset: end, reason };
        let batch = batch.map_err(corrupt)?;
        batch.verify_crc().map_err(corrupt)?;
        let header = batch.header();
        if self.has_missed_deletions(header, wall_ms) {
            return Err(TakeError::MissedDeletions { start: answer.log_start_offset });
        }
        let got = header.base_offset;
        let holds_end = got < end && header.next_offset() > end;
        let is_fresh = self.log.size() == 0 && self.log.recovery_point() <= got;
        let committed = self.high_watermark.offset;
        if holds_end && is_fresh {
            // The leader's log starts in the middle of a batch (DeleteRecords): this one begins with the whole batch, too.
            self.log.reset_to(got, wall_ms).map_err(AppendError::Disk)?;
            self.durable = self.log.end();
            // The disk may refuse the batch.
            self.high_watermark = self.log.bound(committed.min(got));
        } else if holds_end && answer.log_start_offset >= end {
            return Err(TakeError::BeforeStart { start: answer.log_start_offset });
        } else if got < end || (got > end && !self.rules.compacted) || header.last_offset_delta < 0
        {
            return Err(TakeError::Gap { got, expected: end });
        }
        let last = self.log.epochs().latest().unwrap_or(-1);
        let epoch = header.partition_leader_epoch;
        if epoch < last || epoch > leader_epoch {
            return Err(TakeError::Epoch { got: epoch, last, leader_epoch });
        }
        self.log.append_as_follower(&batch, wall_ms)?;
        if holds_end {
            self.log.advance_start(end);
            self.high_watermark = self.log.bound(committed);
        }
        Ok(())
    }

    /// The leader's answer to a fetch at `position` says where this log departs from its own. One step: when this log does
    /// not know the epoch either, the next fetch finds the next divergence (KIP-279). `None`: the log has moved on since, and
    /// what is said of it is no longer true.
    ///
    /// After an unclean election the cut may take records for which compaction has dropped older ones here. The leader has those still,
    /// so this log begins anew.
    pub fn diverged(&self, position: &FetchPosition, told: Divergence) -> Option<Truncation> {
        self.is_current(position).then(|| {
            let end = self.log.end_offset();
            let known = self.log.epochs().end_offset_for(told.epoch, end);
            let offset = match known {
                _ if told.epoch < 0 => told.end_offset,
                // The same epoch here and there holds the same records: the shorter end counts.
                Some((epoch, own_end)) if epoch == told.epoch => own_end.min(told.end_offset),
                // Not known here: all after the last epoch that both could know.
                Some((_, own_end)) => own_end,
                None => told.end_offset,
            };
            #[cfg(feature = "planted")]
            let offset = if self.has(crate::Planted::KeepsCommitted) {
                offset.max(self.high_watermark.offset)
            } else {
                offset
            };
            let offset = offset.clamp(0, end);
            // In sync it may be elected at any time, and must not be empty then.
            let lacks_records = offset < self.log.superseded_by() && !self.is_in_sync();
            let cut = if lacks_records {
                Cut::Anew(self.log.start_offset().min(offset))
            } else {
                Cut::From(offset)
            };
            Truncation { leader_epoch: position.leader_epoch, end, cut }
        })
    }

    /// The leader, whose log begins at `leader_start`, has not what comes at `position`.
    pub fn out_of_range(&self, position: &FetchPosition, leader_start: i64) -> Option<Truncation> {
        let valid = self.is_current(position) && leader_start >= 0;
        let (leader_epoch, end) = (position.leader_epoch, position.offset);
        valid.then_some(Truncation { leader_epoch, end, cut: Cut::Anew(leader_start) })
    }

    /// Lowers the recovery point to what will be left. The caller makes it durable before it truncates.
    ///
    /// Returns whether the cut is still wanted.
    pub fn prepare(&mut self, truncation: &Truncation) -> bool {
        if !self.wants(truncation) {
            return false;
        }
        self.log.prepare_truncation(match truncation.cut {
            Cut::From(offset) => offset,
            Cut::Anew(_) => 0,
        });
        true
    }

    /// Makes the cut, durably; producers' state and epochs follow. Returns whether it was still wanted.
    ///
    /// # Errors
    /// When a file cannot be cut: the log takes no writes any more.
    pub fn truncate(&mut self, truncation: &Truncation, wall_ms: i64) -> Result<bool, OpenError> {
        if !self.wants(truncation) {
            return Ok(false);
        }
        match truncation.cut {
            Cut::From(offset) => self.log.truncate_to(offset, wall_ms)?,
            Cut::Anew(offset) => self.log.reset_to(offset, wall_ms)?,
        }
        let end = self.log.end();
        if self.durable.offset >= end.offset {
            self.durable = end;
        }
        // Even where its offset stays, the segment may be gone in which its place was: what is appended there later would be
        // read as if it were committed.
        let committed = self.high_watermark.offset.min(end.offset).max(self.log.start_offset());
        self.commit_up_to(self.log.bound(committed));
        Ok(true)
    }

    fn wants(&self, truncation: &Truncation) -> bool {
        self.follows(truncation.leader_epoch) && self.log.end_offset() == truncation.end
    }

    fn follows(&self, leader_epoch: i32) -> bool {
        self.is_follower() && self.assignment.leader_epoch == leader_epoch
    }

    /// Whether a fetch at `position` asked for what this replica needs now. The same end under the same last epoch is the same
    /// log; the same end alone is not: an answer that comes late must not cut off what has come since.
    pub(crate) fn is_current(&self, position: &FetchPosition) -> bool {
        #[cfg(feature = "planted")]
        if self.has(crate::Planted::EpochsIgnored) {
            return self.is_follower() && self.log.end_offset() == position.offset;
        }
        self.follows(position.leader_epoch)
            && self.log.end_offset() == position.offset
            && self.log.epochs().latest().unwrap_or(-1) == position.last_fetched_epoch
    }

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
