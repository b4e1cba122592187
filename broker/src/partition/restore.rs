//! Writes a replica's log from a restore point.
//!
//! Every replica copies the same batches and appends the same markers, so the logs are identical without
//! replication. The log end offset is the only progress, which makes a restore resume after a crash.

use std::sync::Arc;

use planted_bugs::planted;
use protocol::records::{
    BATCH_OVERHEAD, Batch, RecordsError, TransactionMarker, empty_batches, patch_base_offset,
    patch_partition_leader_epoch,
};
use replica::Replica;
use storage::log::AppendError;
use storage::{DiskError, FlushTarget};

use super::hosted::Partition;

const ABORT: TransactionMarker = TransactionMarker { coordinator_epoch: 0, is_commit: false };

#[derive(Debug, thiserror::Error)]
pub(crate) enum RestoreError {
    #[error(transparent)]
    Append(#[from] AppendError),
    #[error(transparent)]
    Disk(#[from] DiskError),
    #[error(transparent)]
    Batch(#[from] RecordsError),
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

    /// Appends archived batches with their offsets and leader epochs. Blocks.
    ///
    /// # Errors
    /// [`RestoreError`]. Earlier batches remain appended.
    pub(crate) fn append_restored(
        self: &Arc<Self>,
        batches: Vec<Batch>,
        start: i64,
        now_ms: i64,
    ) -> Result<(), RestoreError> {
        if !self.is_writable() {
            return Err(RestoreError::Unwritable);
        }
        let batches: Vec<_> = batches.into_iter().map(Batch::with_imported_producer).collect();
        let mut inner = self.inner.lock();
        // The replica may have been removed meanwhile, which is no failure of its disk.
        if inner.replica.log().is_failed() {
            return Err(RestoreError::Unwritable);
        }
        inner.touched = true;
        let appended =
            batches.iter().try_for_each(|it| append(&mut inner.replica, it, start, now_ms));
        if let Err(RestoreError::Append(AppendError::Disk(error))) = &appended {
            inner.report(self, error);
        }
        appended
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
        let producers = replica.log().producers().states();
        let mut open: Vec<_> = producers.filter(|it| it.transaction_start.is_some()).collect();
        open.sort_by_key(|producer| producer.transaction_start);
        planted!(RestoredTransactionLeftOpen, open.clear());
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

fn append(
    replica: &mut Replica,
    batch: &Batch,
    start: i64,
    now_ms: i64,
) -> Result<(), RestoreError> {
    let (header, end) = (batch.header(), replica.log().end_offset());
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
