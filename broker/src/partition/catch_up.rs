//! Keeps a replica from leading while the archive has records that its log lacks.

use std::ops::Range;
use std::sync::Arc;

use archive::{Entry, Point, TopicId};
use planted_bugs::planted;
use protocol::Uuid;
use protocol::records::Batch;
use quorum::image::PartitionImage;
use replica::Replica;
use storage::Log;

use super::archived::{ArchiveState, epochs};
use super::followed::has_orphans;
use super::hosted::Partition;
use super::registry::Partitions;
use super::restore::{RestoreError, append};

/// The newest restore point, as far as this broker knows it.
#[derive(Debug, Clone, Default)]
pub(crate) enum KnownPoint {
    #[default]
    NoArchive,
    /// The store has not responded since the broker started.
    Unread,
    Read(Arc<Point>),
}

impl Partitions {
    pub(crate) fn set_known_point(&self, point: KnownPoint) {
        *self.known_point.lock() = point;
    }

    /// Returns whether the replica is to lead, but must catch up with the archive first. While the
    /// store is unavailable, only a log that `was_lost` waits for it.
    pub(super) fn must_catch_up(
        &self,
        (topic, index): (Uuid, i32),
        assigned: &PartitionImage,
        log: &Log,
        was_lost: bool,
    ) -> bool {
        planted!(ArchiveCatchUpSkipped, return false);
        // The location may be a mount point without its volume, or an older copy of the store.
        let has_lost_all = was_lost && log.end_offset() == 0;
        assigned.leader == self.node_id
            && match &*self.known_point.lock() {
                KnownPoint::NoArchive => false,
                KnownPoint::Unread => has_lost_all,
                KnownPoint::Read(point) => {
                    has_lost_all
                        || point
                            .entry(TopicId(topic), index)
                            .is_some_and(|entry| is_behind(log, entry))
                }
            }
    }

    /// Returns whether a replica without a role must read the archive before it leads. After a promotion,
    /// it may wait only to abort transactions, which needs no store.
    pub(crate) fn may_be_behind(&self, partition: &Partition, assigned: &PartitionImage) -> bool {
        let inner = partition.inner.lock();
        let key = (partition.topic_id, partition.index);
        partition.settings().first_producer_id.is_none()
            || inner.archive.has_copied
            || self.must_catch_up(key, assigned, inner.replica.log(), inner.archive.was_lost)
    }

    /// Withholds the role of an open replica that `assigned` elects, if it must catch up, or abort the
    /// transactions of an earlier primary.
    pub(super) fn hold_if_behind(&self, partition: &Partition, assigned: &PartitionImage) {
        let inner = &mut *partition.inner.lock();
        let key = (partition.topic_id, partition.index);
        let log = inner.replica.log();
        let must_abort =
            || assigned.leader == self.node_id && has_orphans(log, &partition.settings());
        if !inner.replica.is_leader()
            && !inner.archive.is_restoring
            && (self.must_catch_up(key, assigned, log, inner.archive.was_lost) || must_abort())
        {
            inner.archive.is_restoring = true;
        }
    }
}

impl Partition {
    pub(super) fn with_archive_state(self, state: ArchiveState) -> Self {
        self.inner.lock().archive = state;
        self
    }

    /// Returns whether `entry` may continue this log.
    pub(crate) fn is_behind(&self, entry: &Entry) -> bool {
        is_behind(self.inner.lock().replica.log(), entry)
    }

    /// Returns whether any attempt of the current catch-up has extended the log.
    pub(crate) fn has_copied(&self) -> bool {
        self.inner.lock().archive.has_copied
    }

    pub(crate) fn set_has_copied(&self, has_copied: bool) {
        self.inner.lock().archive.has_copied = has_copied;
    }

    /// Returns the leader epoch of the log's last offset.
    pub(crate) fn last_epoch(&self) -> Option<i32> {
        let inner = self.inner.lock();
        let log = inner.replica.log();
        let last = log.epochs().entries().iter().rfind(|it| it.start_offset < log.end_offset());
        last.map(|it| it.epoch)
    }

    /// Appends this partition's own batches from the archive. Blocks.
    ///
    /// # Errors
    /// [`RestoreError`]. Earlier batches remain appended.
    pub(crate) fn append_archived(
        self: &Arc<Self>,
        batches: &[Batch],
        start: i64,
        now_ms: i64,
    ) -> Result<(), RestoreError> {
        self.write_restored(|replica| {
            // The replica may have led before, without appending anything.
            replica.log_mut().drop_empty_epochs();
            batches.iter().try_for_each(|batch| append(replica, batch, start, now_ms))
        })
    }

    /// Returns whether the log has records in neither tier.
    pub(crate) fn has_no_records(&self) -> bool {
        let inner = self.inner.lock();
        inner.replica.log().start_offset() >= inner.replica.log().end_offset()
    }

    /// Continues the log after offsets that the archive has lost. Blocks.
    ///
    /// # Errors
    /// [`RestoreError`].
    pub(crate) fn skip_archived(
        self: &Arc<Self>,
        lost: Range<i64>,
        start: i64,
        now_ms: i64,
    ) -> Result<(), RestoreError> {
        if self.has_no_records() {
            return self.restart_at(lost.end, now_ms);
        }
        self.inner.lock().replica.log_mut().drop_empty_epochs();
        self.skip_lost(lost, start, now_ms)
    }

    /// Deletes all records, and continues the log at `end`. Blocks.
    ///
    /// # Errors
    /// [`RestoreError`].
    pub(crate) fn restart_at(self: &Arc<Self>, end: i64, now_ms: i64) -> Result<(), RestoreError> {
        self.shorten(0, |replica| {
            replica.log_mut().reset_to(end, now_ms)?;
            Ok(replica.start_restored_at(end, now_ms)?)
        })
    }

    /// Deletes the records from the batch that has `end`. Blocks.
    ///
    /// # Errors
    /// [`RestoreError`].
    pub(crate) fn truncate_restored(
        self: &Arc<Self>,
        end: i64,
        now_ms: i64,
    ) -> Result<(), RestoreError> {
        self.shorten(end, |replica| {
            replica.log_mut().truncate_to(end, now_ms)?;
            Ok(replica.start_restored_at(0, now_ms)?)
        })
    }

    /// Runs `truncate` once no checkpoint and no journal entry is beyond `end`.
    fn shorten(
        self: &Arc<Self>,
        end: i64,
        truncate: impl Fn(&mut Replica) -> Result<(), RestoreError>,
    ) -> Result<(), RestoreError> {
        self.inner.lock().archive.on_truncation(end);
        let mut is_reset = false;
        while !is_reset {
            // A crash during the reset must not find the log short of its checkpoints.
            self.write_restored(|replica| {
                replica.log_mut().prepare_truncation(end);
                // The log caps this.
                replica.log().note_high_watermark(replica.high_watermark().offset);
                Ok(())
            })?;
            let directory = self.directory();
            let drain_journal = self.inner.lock().replica.log().journal_drain();
            drain_journal()?;
            directory.log_dir.checkpoint()?;
            directory.log_dir.checkpoint_high_watermarks()?;
            self.write_restored(|replica| {
                let has_moved = !Arc::ptr_eq(&directory, &self.directory());
                if has_moved || replica.log().needs_truncation_prepared() {
                    return Ok(());
                }
                is_reset = true;
                truncate(replica)
            })?;
        }
        Ok(())
    }
}

fn is_behind(log: &Log, entry: &Entry) -> bool {
    entry.end > log.end_offset() && entry.may_continue(&epochs(log), log.end_offset())
}
