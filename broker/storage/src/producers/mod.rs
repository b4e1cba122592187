//! What a partition knows of the producers that have an id: the last batches of each, by which a retried batch is recognised and a gap
//! refused (KIP-98), and its running transaction.
//!
//! Pure but for its snapshot file. Rebuilt from the newest snapshot and the batches after it.
//!
//! | file | what |
//! |---|---|
//! | `check` | whether a batch or a marker may be appended |
//! | `producer` | one producer: its batches, its transaction |
//! | `transactions` | which records are not decided yet |
//! | `verification` | that a transaction's coordinator knows of the partition |
//! | `snapshot` | the file |

mod check;
mod producer;
mod snapshot;
mod transactions;
mod verification;

use std::collections::HashMap;
use std::path::Path;

use protocol::records::{BatchHeader, TransactionMarker};

pub use check::{MarkerError, SequenceCheck, SequenceError};
pub(crate) use producer::LastBatch;
pub use producer::{BATCHES_KEPT, ProducerState};
use producer::{Producer, SeenBatch};
use transactions::Transactions;
pub use verification::Verification;
use verification::Verifying;

use crate::{Disk, DiskError};

/// Producers that one partition remembers; past it the longest silent ones are forgotten at the next expiry.
pub const MAX_PRODUCERS: usize = 50_000;

/// A transaction that a marker ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct EndedTransaction {
    /// Offset of its first record.
    pub(crate) first_offset: i64,
    /// All before it is decided then, as far as this log goes.
    pub(crate) stable_offset: i64,
}

/// The producers of one partition.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub struct Producers {
    by_id: HashMap<i64, Producer>,
    transactions: Transactions,
    verifying: HashMap<i64, Verifying>,
}

impl Producers {
    /// Number of producers remembered.
    pub fn len(&self) -> usize {
        self.by_id.len()
    }

    /// Whether none is.
    pub fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    /// All of them, in no order.
    pub fn states(&self) -> impl Iterator<Item = ProducerState> {
        self.by_id.iter().map(|(id, producer)| ProducerState {
            producer_id: *id,
            epoch: producer.epoch,
            last_sequence: producer.last().map_or(-1, |last| last.last_sequence),
            last_timestamp: producer.last_timestamp,
            coordinator_epoch: producer.coordinator_epoch,
            transaction_start: producer.transaction,
        })
    }

    /// The first record of a transaction that is not decided: it runs, or its marker is not before `high_watermark` and so not committed.
    pub fn first_unstable(&self, high_watermark: i64) -> Option<i64> {
        self.transactions.first_unstable(high_watermark)
    }

    /// Everything before `high_watermark` is committed, and never truncated.
    pub fn committed(&mut self, high_watermark: i64) {
        self.transactions.committed(high_watermark);
    }

    /// Begins to verify that the first batch of a transaction belongs to one that its coordinator knows of. What is returned is shown
    /// when the batch is appended ([`Producers::check_verified`]); `None`: the transaction runs here already. `is_epoch_raised`: the
    /// producer gets a new epoch with each transaction.
    ///
    /// # Errors
    /// [`SequenceError::OldEpoch`].
    pub fn begin_verification(
        &mut self,
        producer_id: i64,
        (epoch, base_sequence): (i16, i32),
        is_epoch_raised: bool,
        now_ms: i64,
    ) -> Result<Option<Verification>, SequenceError> {
        let known = self.by_id.get(&producer_id).map(|known| known.epoch);
        if let Some(current) = known.filter(|current| epoch < *current) {
            return Err(SequenceError::OldEpoch { producer_id, got: epoch, current });
        }
        if self.is_in_transaction(producer_id, epoch) {
            return Ok(None);
        }
        let new = || Verifying::new(epoch, base_sequence, is_epoch_raised, now_ms);
        let verifying = self.verifying.entry(producer_id).or_insert_with(new);
        verifying.join(epoch, base_sequence);
        Ok(Some(verifying.verification))
    }

    /// The last that each producer has written.
    pub(crate) fn last_batches(&self) -> HashMap<i64, LastBatch> {
        let last = |producer: &Producer| match producer.last() {
            Some(last) => LastBatch::Data(last.last_offset),
            None => LastBatch::Marker(producer.epoch),
        };
        self.by_id.iter().map(|(id, producer)| (*id, last(producer))).collect()
    }

    /// The transaction that a marker at this offset would end, if its producer has one here.
    pub(crate) fn ended_by(&self, producer_id: i64, offset: i64) -> Option<EndedTransaction> {
        let first_offset = self.by_id.get(&producer_id)?.transaction?;
        let next = self.transactions.first_running_without(first_offset);
        Some(EndedTransaction { first_offset, stable_offset: next.unwrap_or(offset + 1) })
    }

    /// Notes an appended batch, and the marker that is in it.
    pub(crate) fn update(
        &mut self,
        header: &BatchHeader,
        marker: Option<TransactionMarker>,
        now_ms: i64,
    ) {
        if !header.has_producer() {
            return;
        }
        let id = header.producer_id;
        let producer =
            self.by_id.entry(id).or_insert_with(|| Producer::new(header.producer_epoch, now_ms));
        producer.seen_ms = now_ms;
        producer.set_epoch(header.producer_epoch);
        if header.is_transactional() && !self.verifying.is_empty() {
            self.verifying.remove(&id);
        }
        if header.is_control() {
            // Where compaction has left a control batch without its marker, nothing is left of the transaction.
            if let Some(marker) = marker {
                producer.coordinator_epoch = marker.coordinator_epoch;
                producer.last_timestamp = header.max_timestamp;
            }
            if let Some(first) = producer.transaction.take() {
                self.transactions.end(first, header.base_offset);
            }
            return;
        }
        producer.remember(SeenBatch {
            last_sequence: header.last_sequence(),
            last_offset: header.last_offset(),
            offset_delta: header.last_offset_delta,
            timestamp: header.max_timestamp,
        });
        if header.is_transactional() && producer.transaction.is_none() {
            producer.transaction = Some(header.base_offset);
            self.transactions.begin(header.base_offset, id);
        }
    }

    /// Forgets producers that have been silent for `expiration_ms` (`producer.id.expiration.ms`), but none whose transaction runs.
    pub(crate) fn expire(&mut self, now_ms: i64, expiration_ms: i64) {
        let is_fresh = |since_ms: i64| now_ms.saturating_sub(since_ms) < expiration_ms;
        self.verifying.retain(|_, verifying| is_fresh(verifying.since_ms));
        self.by_id.retain(|_, p| p.transaction.is_some() || is_fresh(p.seen_ms));
        if let Some(surplus) = self.by_id.len().checked_sub(MAX_PRODUCERS).filter(|n| *n > 0) {
            let silent = self.by_id.iter().filter(|(_, p)| p.transaction.is_none());
            let mut silent: Vec<_> = silent.map(|(id, p)| (p.seen_ms, *id)).collect();
            silent.sort_unstable();
            for (_, id) in silent.into_iter().take(surplus) {
                self.by_id.remove(&id);
            }
        }
    }

    /// Takes over from the state before a truncation which ends of transactions are not committed yet.
    pub(crate) fn keep_ended(&mut self, before: &Self, end_offset: i64) {
        self.transactions.keep_ended(&before.transactions, end_offset);
    }

    pub(crate) fn write_snapshot(
        &self,
        disk: &dyn Disk,
        dir: &Path,
        offset: i64,
    ) -> Result<(), DiskError> {
        snapshot::write(self, disk, dir, offset)
    }

    /// The newest readable snapshot of a log that holds the batches from `first_offset` to `end_offset`, and the snapshot's offset.
    /// Removes newer ones, and those that are older than the first batch: retention has removed batches after them, and a producer
    /// that wrote one of these would be refused its next batch.
    pub(crate) fn load(
        disk: &dyn Disk,
        dir: &Path,
        (first_offset, end_offset): (i64, i64),
        now_ms: i64,
    ) -> Result<(Self, i64), DiskError> {
        snapshot::load(disk, dir, first_offset..=end_offset, now_ms)
    }

    /// As [`Producers::load`], but of the snapshots up to an offset, and leaves all of them.
    pub(crate) fn as_of(
        disk: &dyn Disk,
        dir: &Path,
        (first_offset, offset): (i64, i64),
        now_ms: i64,
    ) -> Result<(Self, i64), DiskError> {
        snapshot::newest(disk, dir, first_offset..=offset, now_ms)
    }

    /// Removes all snapshots of a log that begins anew.
    pub(crate) fn remove_all_snapshots(disk: &dyn Disk, dir: &Path) -> Result<(), DiskError> {
        snapshot::remove_before(disk, dir, i64::MAX)
    }

    /// Syncs the snapshot at `offset` and the newest one. Returns whether there is any at or after `offset`.
    pub(crate) fn sync_snapshots(
        disk: &dyn Disk,
        dir: &Path,
        offset: i64,
    ) -> Result<bool, DiskError> {
        snapshot::sync_from(disk, dir, offset)
    }

    /// Syncs the snapshot at `offset`, where nothing is written any more. Returns whether there is one that can be read.
    pub(crate) fn sync_snapshot(
        disk: &dyn Disk,
        dir: &Path,
        offset: i64,
    ) -> Result<bool, DiskError> {
        snapshot::sync_at(disk, dir, offset)
    }

    /// Removes the snapshots before `offset`.
    pub(crate) fn remove_snapshots(
        disk: &dyn Disk,
        dir: &Path,
        offset: i64,
    ) -> Result<(), DiskError> {
        snapshot::remove_before(disk, dir, offset)
    }
}

#[cfg(test)]
mod tests;
