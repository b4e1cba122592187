//! A replica's part in the archive: cuts, views for uploads, and how much of its log is archived.

use std::collections::BTreeSet;
use std::time::Duration;

use archive::{Entry, EpochStart};
use archive_api::PointId;
use planted_bugs::planted;
use storage::Log;
use storage::log::LogSnapshot;
use storage::producers::Producers;

use super::hosted::{Inner, Partition};
use super::read::{ReadRequest, Reader};
use super::waiters::{PartitionEvent, Wakeups};
use crate::platform::{Instant, observe};

#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "they change independently")]
pub(super) struct ArchiveState {
    /// The end of the committed chunks that match this log, if segments may be removed.
    pub(super) archived_end: Option<i64>,
    /// The same for an earlier point. Only segments that both have are removed, so that one damaged
    /// point loses no records.
    pub(super) confirmed_end: Option<i64>,
    /// The starts of the objects that this replica has found missing or corrupt. A point may not list
    /// them yet.
    pub(super) lost_objects: BTreeSet<i64>,
    /// Whether the replica had lost its log when it was opened.
    pub(super) was_lost: bool,
    /// Changes whenever existing records do, by truncation or compaction.
    pub(super) log_version: u64,
    /// Whether the replica is copying its records from an archive, and so has no role.
    pub(super) is_restoring: bool,
    /// Whether any attempt of the current catch-up has extended the log.
    pub(super) has_copied: bool,
    pub(super) compaction_paused_until: Option<Instant>,
    /// Whether the cluster is not the primary, so that the leader rejects writes.
    pub(super) is_sealed: bool,
    /// Whether the partition has no leader because the cluster is a standby.
    pub(super) is_followed: bool,
    /// Stays set after that, until the log is ready for a role.
    pub(super) was_followed: bool,
    /// The copy and the restore point whose records a followed log has.
    pub(super) followed_point: Option<(u64, PointId)>,
}

impl ArchiveState {
    pub(super) fn pauses_compaction(&self) -> bool {
        self.is_restoring
            || self.compaction_paused_until.is_some_and(|until| Instant::now() < until)
    }

    pub(super) fn on_truncation(&mut self, end: i64) {
        self.log_version += 1;
        self.archived_end = self.archived_end.filter(|archived| *archived <= end);
        self.confirmed_end = self.confirmed_end.filter(|confirmed| *confirmed <= end);
    }
}

/// A leader's offsets for a restore point.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Cut {
    pub(crate) leader_epoch: i32,
    pub(crate) start: i64,
    /// The last stable offset.
    pub(crate) stable: i64,
    /// The high watermark.
    pub(crate) end: i64,
}

/// A leader's log at one time.
#[derive(Debug)]
pub(crate) struct LogView {
    pub(crate) segments: LogSnapshot,
    pub(crate) epochs: Vec<EpochStart>,
    pub(crate) size: u64,
    pub(crate) active_base_offset: i64,
    /// See [`Log::superseded_by`].
    pub(crate) superseded_by: i64,
    pub(crate) version: u64,
}

impl Partition {
    /// Returns the current offsets, if this replica leads and knows its high watermark.
    pub(crate) fn cut(&self) -> Option<Cut> {
        let replica = &self.inner.lock().replica;
        let end = replica.committed_end(-1).ok()?;
        planted!(UncommittedArchived, end => replica.log().end_offset());
        let stable = replica.last_stable().offset;
        planted!(OpenTransactionChunked, stable => end);
        let leader_epoch = replica.assignment().leader_epoch;
        let start = replica.log().start_offset();
        Some(Cut { leader_epoch, start, stable, end })
    }

    /// Returns the log from `offset`, if this replica still leads in `leader_epoch`.
    pub(crate) fn view_from(&self, offset: i64, leader_epoch: i32) -> Option<LogView> {
        let inner = self.inner.lock();
        inner.replica.serve(leader_epoch).ok()?;
        let log = inner.replica.log();
        Some(LogView {
            segments: log.snapshot_from(offset),
            epochs: epochs(log),
            size: log.size(),
            active_base_offset: log.active_base_offset(),
            superseded_by: log.superseded_by(),
            version: inner.archive.log_version,
        })
    }

    /// See [`Producers::before`]. Returns no producers while damage hides batches, because an outdated
    /// sequence number would reject a producer's next batch.
    pub(crate) fn producers_before(&self, offset: i64) -> Producers {
        let inner = self.inner.lock();
        let log = inner.replica.log();
        if log.has_incomplete_producers() {
            return Producers::default();
        }
        log.producers().before(offset)
    }

    pub(crate) fn log_version(&self) -> u64 {
        self.inner.lock().archive.log_version
    }

    /// Returns whether this replica has led since `leader_epoch`, so that its log was not truncated.
    pub(crate) fn leads_in(&self, leader_epoch: i32) -> bool {
        self.inner.lock().replica.serve(leader_epoch).is_ok()
    }

    /// Pauses compaction, or resumes it if `pause` is `None`.
    pub(crate) fn set_compaction_pause(&self, pause: Option<Duration>) {
        self.inner.lock().archive.compaction_paused_until =
            pause.map(|pause| Instant::now() + pause);
    }

    /// Returns the offsets that are only in the archive.
    pub(crate) fn offloaded(&self) -> std::ops::Range<i64> {
        let inner = self.inner.lock();
        inner.replica.log().start_offset()..inner.replica.log().local_start_offset()
    }

    /// Returns whether the chunks of `entry` have this log's records.
    pub(crate) fn matches(&self, entry: &Entry) -> bool {
        matches(self.inner.lock().replica.log(), entry)
    }

    /// Applies this partition's entries in the newest point and in an earlier one. The segments from
    /// `damaged_from` stay, because they may be the only good copy.
    pub(crate) fn apply_entry(
        &self,
        entry: Option<&Entry>,
        earlier: Option<&Entry>,
        damaged_from: Option<i64>,
    ) {
        let inner = &mut *self.inner.lock();
        let log = inner.replica.log_mut();
        // A crash may have lost the checkpoint of the log start.
        let start = entry.map_or(0, |entry| entry.start.min(log.local_start_offset()));
        if start > log.start_offset() {
            log.advance_start(start);
        }
        let matching_end = |entry: &Entry| {
            (!entry.chunks.is_empty() && matches(log, entry)).then_some(entry.chunks_end)
        };
        inner.archive.archived_end = entry.and_then(matching_end);
        inner.archive.confirmed_end =
            earlier.and_then(matching_end).map(|end| end.min(damaged_from.unwrap_or(end)));
    }

    /// Deletes the records before `offset`, which have exceeded a tiered topic's retention.
    pub(crate) fn expire_before(&self, offset: i64, leader_epoch: i32) {
        let mut inner = self.inner.lock();
        let Ok(committed) = inner.replica.committed_end(leader_epoch) else { return };
        inner.replica.log_mut().advance_start(offset.min(committed));
        observe!(replica(Changed, (self.topic_id, self.index), &inner.replica));
        drop(inner);
        self.wake(PartitionEvent::Appended);
    }

    /// Wakes the fetches that wait for archived records.
    pub(crate) fn wake_consumers(&self) {
        self.wake(PartitionEvent::Committed);
    }

    fn wake(&self, event: PartitionEvent) {
        let mut wakeups = Wakeups::default();
        self.inner.lock().waiters.notify(event, &mut wakeups);
        wakeups.wake();
    }

    /// Returns whether the reader has to get its next records from the archive.
    pub(super) fn must_read_archive(&self, inner: &Inner, request: &ReadRequest) -> bool {
        let log = inner.replica.log();
        let offset = request.range.offset;
        if offset < log.start_offset() {
            return false;
        }
        let is_empty_follower =
            matches!(request.reader, Reader::Follower { .. }) && request.last_fetched_epoch < 0;
        let skips = || self.settings().tiering.is_some_and(|it| it.empty_followers_skip_archived);
        offset < log.local_start_offset()
            || (is_empty_follower && Some(offset) < inner.archive.archived_end && skips())
    }
}

fn matches(log: &Log, entry: &Entry) -> bool {
    entry.chunks_match(&epochs(log), log.end_offset())
}

pub(super) fn epochs(log: &Log) -> Vec<EpochStart> {
    let entries = log.epochs().entries().iter();
    entries.map(|it| EpochStart { epoch: it.epoch, start_offset: it.start_offset }).collect()
}
