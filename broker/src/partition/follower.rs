//! Follower operations and leader-side ISR changes of a partition.

use std::fmt::Debug;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use planted_bugs::planted;
use protocol::Uuid;
use replica::{
    Changed, Divergence, FetchPosition, FromLeader, IsrOutcome, IsrProposal, NextFetch, TakeError,
    Truncation,
};
use storage::DiskError;
use storage::log::AppendError;
use thiserror::Error;

use super::flush::FlushRequests;
use super::hosted::Partition;
use super::waiters::{FetchWait, PartitionEvent};
use crate::platform::observe;

/// The result of applying a fetch response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct FollowerAppend {
    /// Whether the log start offset moved and must be checkpointed.
    pub(crate) start_moved: bool,
}

#[derive(Debug, Error)]
pub(crate) enum TruncateError {
    /// The checkpoints could not be lowered.
    #[error("failed to lower the offset checkpoints")]
    Checkpoint(#[source] DiskError),
    #[error("failed to keep a copy of committed records that the leader lacks")]
    Keep(#[source] DiskError),
    #[error("failed to truncate the log")]
    Truncate(#[source] storage::log::OpenError),
}

impl Partition {
    /// Returns the next fetch. If a flush must come first, requests it and notifies `wait` when
    /// done.
    pub(crate) fn next_fetch(self: &Arc<Self>, wait: &Arc<FetchWait>) -> NextFetch {
        let mut inner = self.inner.lock();
        let next = inner.replica.next_fetch();
        if next == NextFetch::AfterFlush {
            inner.waiters.add_fetch(wait, PartitionEvent::Flushed);
            // A running flush usually suffices. If not, the caller returns here when it ends.
            if !inner.is_flushing {
                self.request_flush();
            }
        }
        drop(inner);
        if self.is_writable() { next } else { NextFetch::None }
    }

    /// Whether it is led here and lacks in-sync replicas.
    pub(crate) fn is_under_replicated(&self) -> bool {
        self.inner.lock().replica.is_under_replicated()
    }

    pub(crate) fn leads(&self) -> bool {
        self.inner.lock().replica.is_leader()
    }

    /// Whether the replica here is in sync, as far as is known.
    pub(crate) fn is_in_sync(&self) -> bool {
        self.inner.lock().replica.is_in_sync()
    }

    /// Returns the leader that this replica follows, if any.
    pub(crate) fn follows(&self) -> Option<i32> {
        let inner = self.inner.lock();
        inner.replica.is_follower().then(|| inner.replica.assignment().leader)
    }

    /// Appends fetched records, unless the disk is unwritable.
    /// Adds to `flushes` if the next fetch needs a flush.
    ///
    /// # Errors
    /// [`TakeError`].
    pub(crate) fn append_as_follower(
        self: &Arc<Self>,
        response: &FromLeader,
        flushes: &mut FlushRequests,
        now_ms: i64,
    ) -> Result<FollowerAppend, TakeError> {
        if !self.is_writable() {
            // Append nothing, since the remaining space is needed to record that the disk is full.
            return Ok(FollowerAppend { start_moved: false });
        }
        let mut inner = self.inner.lock();
        let start = inner.replica.log().start_offset();
        let acks_after_flush = inner.replica.rules().flush_before_ack;
        inner.replica.log_mut().set_acks_after_flush(acks_after_flush);
        let appended = inner.replica.take(response, now_ms);
        inner.touched |= !response.records.is_empty();
        if let Err(TakeError::Append(AppendError::Disk(error))) = &appended {
            inner.report(self, error);
        }
        let changed = *appended.as_ref().unwrap_or(&Changed::default());
        let start_moved = inner.replica.log().start_offset() > start;
        let flush = inner.replica.needs_flush() && self.is_flush_due(&inner.replica);
        let wakeups = inner.wakeups_for(changed);
        drop(inner);
        wakeups.wake();
        if flush {
            flushes.add(self);
        }
        appended.map(|_| FollowerAppend { start_moved })
    }

    /// Plans a truncation for a divergence reported at `position`.
    pub(crate) fn truncation_for_divergence(
        &self,
        position: &FetchPosition,
        divergence: Divergence,
    ) -> Option<Truncation> {
        self.inner.lock().replica.diverged(position, divergence)
    }

    /// Plans a truncation for a `position` outside the leader's log, which starts at
    /// `leader_log_start`.
    pub(crate) fn truncation_for_out_of_range(
        &self,
        position: &FetchPosition,
        leader_log_start: i64,
    ) -> Option<Truncation> {
        self.inner.lock().replica.out_of_range(position, leader_log_start)
    }

    /// Truncates the log, so that a crash at any moment finds a log and checkpoints that agree.
    /// Blocks.
    ///
    /// # Errors
    /// [`TruncateError`].
    pub(crate) fn truncate(
        self: &Arc<Self>,
        truncation: &Truncation,
        now_ms: i64,
    ) -> Result<(), TruncateError> {
        planted!(TruncationSkipped, return Ok(()));
        self.keep_diverged(truncation, now_ms).map_err(TruncateError::Keep)?;
        let mut inner = loop {
            let (directory, drain_journal) = {
                let mut inner = self.inner.lock();
                if !inner.replica.prepare(truncation) {
                    return Ok(());
                }
                (self.directory(), inner.replica.log().journal_drain())
            };
            drain_journal().map_err(|error| TruncateError::Truncate(error.into()))?;
            directory.log_dir.checkpoint().map_err(TruncateError::Checkpoint)?;
            directory.log_dir.checkpoint_high_watermarks().map_err(TruncateError::Checkpoint)?;
            let inner = self.inner.lock();
            // The log may have moved to another directory, whose checkpoints were not lowered.
            // A change of the log start clears the cap, so the checkpoints may have risen again.
            if Arc::ptr_eq(&directory, &self.directory())
                && !inner.replica.log().needs_truncation_prepared()
            {
                break inner;
            }
        };
        let before = inner.replica.log().end_offset();
        let truncated =
            inner.replica.truncate(truncation, now_ms).map_err(TruncateError::Truncate)?;
        observe!(replica(Changed, (self.topic_id, self.index), &inner.replica));
        let after = inner.replica.log().end_offset();
        if before != after {
            inner.archive.on_truncation(after);
        }
        if let Some(active_move) = &inner.active_move {
            active_move.record_truncation(after);
        }
        let flush = inner.replica.needs_flush();
        drop(inner);
        if flush {
            // The truncation invalidates any in-flight flush.
            self.request_flush();
        }
        if truncated && before != after {
            tracing::info!(partition = %self, from = before, "the log was {truncation} to match the leader");
        }
        Ok(())
    }

    /// A change of the in-sync replicas that is due, if any; see [`replica::Replica::propose`].
    pub(crate) fn propose(
        &self,
        monotonic_ms: i64,
        eligible: impl Fn(i32, i64) -> bool,
    ) -> Option<IsrProposal> {
        self.isr_expansion_needed.store(false, Ordering::Release);
        let mut inner = self.inner.lock();
        if inner.replica.assignment().replicas.len() < 2 {
            return None;
        }
        let proposal = inner.replica.propose(monotonic_ms, eligible);
        let changed = inner.replica.tick(monotonic_ms);
        let wakeups = inner.wakeups_for(changed);
        drop(inner);
        wakeups.wake();
        proposal
    }

    /// Returns whether a follower has caught up since the last [`Partition::propose`].
    pub(crate) fn needs_isr_expansion(&self) -> bool {
        self.isr_expansion_needed.load(Ordering::Acquire)
    }

    pub(super) fn request_isr_expansion(&self) {
        self.isr_expansion_needed.store(true, Ordering::Release);
    }

    pub(crate) fn on_isr_response(
        &self,
        proposal: &IsrProposal,
        outcome: IsrOutcome,
        monotonic_ms: i64,
    ) {
        let mut inner = self.inner.lock();
        let changed = inner.replica.isr_answered(proposal, outcome, monotonic_ms);
        let wakeups = inner.wakeups_for(changed);
        drop(inner);
        wakeups.wake();
    }
}

#[derive(Debug, Clone)]
pub(crate) struct PartitionProposal {
    pub(crate) topic_id: Uuid,
    pub(crate) partition: i32,
    pub(crate) proposal: IsrProposal,
}
