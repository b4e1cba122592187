//! Writes a replica's log from a restore point.
//!
//! Every replica copies the same batches and appends the same markers, so the logs are identical without
//! replication. The log end offset is the only progress, which makes a restore resume after a crash.

use std::ops::Range;
use std::sync::Arc;

use planted_bugs::planted;
use protocol::records::{
    BATCH_OVERHEAD, Batch, NO_TIMESTAMP, RecordsError, TransactionMarker, empty_batches,
    patch_base_offset, patch_partition_leader_epoch,
};
use replica::Replica;
use storage::log::{AppendError, OpenError};
use storage::producers::ProducerState;
use storage::{DiskError, FlushTarget};

use super::followed::{has_orphans, is_orphaned};
use super::hosted::Partition;
use super::space::SpaceError;

const ABORT: TransactionMarker = TransactionMarker { coordinator_epoch: 0, is_commit: false };

#[derive(Debug, thiserror::Error)]
pub(crate) enum RestoreError {
    #[error(transparent)]
    Append(#[from] AppendError),
    #[error(transparent)]
    Disk(#[from] DiskError),
    #[error(transparent)]
    Batch(#[from] RecordsError),
    #[error(transparent)]
    Truncate(#[from] OpenError),
    #[error("{0}; the restore continues when there is space")]
    Space(#[from] SpaceError),
    #[error("the log directory is full or has failed")]
    Unwritable,
}

impl Partition {
    /// Returns whether the replica can and must copy records from an archive.
    pub(crate) fn is_restoring(&self) -> bool {
        let inner = self.inner.lock();
        inner.archive.is_restoring && !inner.replica.log().is_failed()
    }

    /// Returns whether the replica has all records of its restore, if it had one.
    pub(crate) fn is_restored(&self) -> bool {
        !self.inner.lock().archive.is_restoring
    }

    pub(crate) fn end_offset(&self) -> i64 {
        self.inner.lock().replica.log().end_offset()
    }

    /// Appends archived batches with their offsets and leader epochs. `last_loss` is the start of the last
    /// range that was [skipped](Self::skip_lost) before them. Blocks.
    ///
    /// # Errors
    /// [`RestoreError`]. Earlier batches remain appended.
    pub(crate) fn append_restored(
        self: &Arc<Self>,
        batches: Vec<Batch>,
        start: i64,
        last_loss: Option<i64>,
        now_ms: i64,
    ) -> Result<(), RestoreError> {
        let batches: Vec<_> = batches.into_iter().map(Batch::with_imported_producer).collect();
        self.write_restored(|replica| {
            for batch in &batches {
                let abort = abort_instead(replica, batch, last_loss)?;
                append(replica, abort.as_ref().unwrap_or(batch), start, now_ms)?;
            }
            Ok(())
        })
    }

    /// Continues the log after `lost`, with empty batches. Blocks.
    ///
    /// The range may have had the markers of the open transactions. Each is aborted, at one of the
    /// range's offsets, because its producer's next marker could otherwise commit aborted records.
    /// If the range has too few offsets, that next marker aborts each remaining one.
    ///
    /// # Errors
    /// [`RestoreError`].
    pub(crate) fn skip_lost(
        self: &Arc<Self>,
        lost: Range<i64>,
        start: i64,
        now_ms: i64,
    ) -> Result<(), RestoreError> {
        self.write_restored(|replica| {
            let leader_epoch = replica.log().epochs().latest().unwrap_or(0);
            let mut offsets = replica.log().end_offset().max(lost.start)..lost.end;
            for (producer, offset) in open_transactions(replica).into_iter().zip(&mut offsets) {
                let marker =
                    ABORT.batch(producer.producer_id, producer.epoch, producer.last_timestamp)?;
                replica.append_restored(&placed(&marker, offset, leader_epoch)?, start, now_ms)?;
            }
            let mut offset = offsets.start;
            for empty in empty_batches(offsets, NO_TIMESTAMP) {
                replica.append_restored(&placed(&empty, offset, leader_epoch)?, start, now_ms)?;
                offset = replica.log().end_offset();
            }
            Ok(())
        })
    }

    pub(super) fn write_restored(
        self: &Arc<Self>,
        write: impl FnOnce(&mut Replica) -> Result<(), RestoreError>,
    ) -> Result<(), RestoreError> {
        if !self.is_writable() {
            return Err(RestoreError::Unwritable);
        }
        let mut inner = self.inner.lock();
        // The replica may have been removed meanwhile, which is no failure of its disk.
        if inner.replica.log().is_failed() {
            return Err(RestoreError::Unwritable);
        }
        inner.touched = true;
        let appended = write(&mut inner.replica);
        if let Err(RestoreError::Append(AppendError::Disk(error))) = &appended {
            inner.report(self, error);
        }
        appended
    }

    /// Aborts the transactions that an earlier primary has left open, before the replica leads in
    /// `leader_epoch`. Blocks.
    ///
    /// # Errors
    /// [`RestoreError`].
    pub(crate) fn abort_orphans(
        self: &Arc<Self>,
        leader_epoch: i32,
        now_ms: i64,
    ) -> Result<(), RestoreError> {
        let settings = self.settings();
        self.write_restored(|replica| {
            let open = open_transactions(replica).into_iter();
            for producer in open.filter(|producer| is_orphaned(producer, &settings)) {
                let marker = ABORT.batch(producer.producer_id, producer.epoch, now_ms)?;
                let end = replica.log().end_offset();
                replica.append_restored(&placed(&marker, end, leader_epoch)?, end, now_ms)?;
            }
            Ok(())
        })?;
        Ok(self.flush()?)
    }

    /// Returns whether the log has transactions for [`Partition::abort_orphans`].
    pub(crate) fn has_orphans(&self) -> bool {
        has_orphans(self.inner.lock().replica.log(), &self.settings())
    }

    /// Aborts the transactions that were open at the restore point, sets the log start offset, and
    /// flushes the log. `leader_epoch` is the last one before the restore. Blocks.
    ///
    /// # Errors
    /// [`RestoreError`].
    pub(crate) fn end_restored_log(
        self: &Arc<Self>,
        start: i64,
        leader_epoch: i32,
        point_time_ms: i64,
        now_ms: i64,
    ) -> Result<(), RestoreError> {
        let mut inner = self.inner.lock();
        let replica = &mut inner.replica;
        let open = open_transactions(replica);
        planted!(RestoredTransactionLeftOpen, open => Vec::new());
        // A later epoch shows that the replica has served, so its open transactions are new.
        if replica.log().epochs().latest() <= Some(leader_epoch) {
            for producer in open {
                let marker = ABORT.batch(producer.producer_id, producer.epoch, point_time_ms)?;
                let marker = placed(&marker, replica.log().end_offset(), leader_epoch)?;
                replica.append_restored(&marker, start, now_ms)?;
            }
        }
        replica.start_restored_at(start, now_ms)?;
        drop(inner);
        Ok(self.flush()?)
    }
}

/// Returns the replacement for a commit marker whose transaction began before `last_loss`.
fn abort_instead(
    replica: &Replica,
    batch: &Batch,
    last_loss: Option<i64>,
) -> Result<Option<Batch>, RecordsError> {
    let Some(last_loss) = last_loss else { return Ok(None) };
    let Some(marker) = TransactionMarker::of(batch).filter(|it| it.is_commit) else {
        return Ok(None);
    };
    let header = batch.header();
    let producer =
        replica.log().producers().states().find(|it| it.producer_id == header.producer_id);
    if producer.and_then(|it| it.transaction_start).is_none_or(|start| start >= last_loss) {
        return Ok(None);
    }
    let abort = TransactionMarker { is_commit: false, ..marker };
    let abort = abort.batch(header.producer_id, header.producer_epoch, header.max_timestamp)?;
    placed(&abort, header.base_offset, header.partition_leader_epoch).map(Some)
}

/// Returns the producers with an open transaction, the oldest first.
fn open_transactions(replica: &Replica) -> Vec<ProducerState> {
    let producers = replica.log().producers().states();
    let mut open: Vec<_> = producers.filter(|it| it.transaction_start.is_some()).collect();
    open.sort_by_key(|producer| producer.transaction_start);
    open
}

pub(super) fn append(
    replica: &mut Replica,
    batch: &Batch,
    start: i64,
    now_ms: i64,
) -> Result<(), RestoreError> {
    let header = batch.header();
    let end = replica.log().end_offset();
    if header.base_offset >= end || header.record_count > 0 {
        return Ok(replica.append_restored(batch, start, now_ms)?);
    }
    // Between two uploads, compaction has merged an empty batch with its predecessor.
    for rest in empty_batches(end..header.next_offset(), header.max_timestamp) {
        let rest = placed(&rest, replica.log().end_offset(), header.partition_leader_epoch)?;
        replica.append_restored(&rest, start, now_ms)?;
    }
    Ok(())
}

/// Returns a batch with the given base offset and leader epoch.
pub(crate) fn placed(batch: &[u8], offset: i64, leader_epoch: i32) -> Result<Batch, RecordsError> {
    let mut bytes = batch.to_vec();
    if let Some(header) = bytes.first_chunk_mut::<BATCH_OVERHEAD>() {
        patch_base_offset(header, offset);
        patch_partition_leader_epoch(header, leader_epoch);
    }
    Batch::parse(&bytes.into())
}
