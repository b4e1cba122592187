//! Per-partition producer state: recent batches, to detect duplicates and gaps (KIP-98), and open
//! transactions.
//!
//! It has no I/O except snapshots, and is rebuilt from the latest snapshot and later batches.
//!
//! A producer numbers its records in each partition. The leader checks each batch first:
//!
//! | batch | result |
//! |---|---|
//! | repeats one of the producer's last five | not appended; the original offset is returned |
//! | has an older producer epoch | rejected, because a successor has fenced the producer |
//! | has the next sequence number, or 0 in a newer epoch | appended |
//! | has any other sequence number | rejected as out of order |
//!
//! A transactional batch also needs an open transaction, or the coordinator's verification.
//!
//! | file | purpose |
//! |---|---|
//! | `check` | whether a batch or a marker may be appended |
//! | `producer` | one producer: its batches, its transaction |
//! | `transactions` | undecided transactions |
//! | `verification` | transaction verification |
//! | `snapshot` | the file |
//!
//! # Caveats
//! A producer without an open transaction is forgotten after `producer.id.expiration.ms`, or
//! earlier above [`MAX_PRODUCERS`]. An unknown producer can start at any sequence number, so a
//! retry after that is appended again.

mod check;
mod producer;
mod snapshot;
mod transactions;
mod verification;

use std::collections::HashMap;
use std::path::Path;

use protocol::records::{Batch, BatchHeader, TransactionMarker};

pub use check::{MarkerError, SequenceCheck, SequenceError};
pub(crate) use producer::LastBatch;
pub use producer::{BATCHES_KEPT, ProducerState};
use producer::{Producer, SeenBatch};
use transactions::Transactions;
pub use verification::Verification;
use verification::Verifying;

use crate::{Disk, DiskError};

/// Maximum producers per partition. The next expiry evicts the longest idle ones beyond it.
pub const MAX_PRODUCERS: usize = 50_000;

/// A transaction that a marker ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct EndedTransaction {
    /// Offset of its first record.
    pub(crate) first_offset: i64,
    /// The last stable offset in this log once the transaction ends.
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
    /// Returns the number of tracked producers.
    pub fn len(&self) -> usize {
        self.by_id.len()
    }

    /// Returns whether no producers are tracked.
    pub fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    /// Returns whether the log has state for this producer.
    pub fn contains(&self, producer_id: i64) -> bool {
        self.by_id.contains_key(&producer_id)
    }

    /// Iterates over all producers in arbitrary order.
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

    /// Returns the first offset of the earliest transaction that is open or whose marker is not
    /// below `high_watermark`.
    pub fn first_unstable(&self, high_watermark: i64) -> Option<i64> {
        self.transactions.first_unstable(high_watermark)
    }

    /// Records that everything before `high_watermark` is committed and cannot be truncated.
    pub fn committed(&mut self, high_watermark: i64) {
        self.transactions.committed(high_watermark);
    }

    /// Starts verifying a transaction with its coordinator. Pass the result to
    /// [`Producers::check_verified`]. Returns `None` if it is already open here. `is_epoch_raised`
    /// is whether the producer's epoch is bumped per transaction.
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

    /// Reads the content of a snapshot file. Returns `None` if it is corrupt.
    #[doc(hidden)]
    pub fn from_snapshot(content: &[u8], now_ms: i64) -> Option<Self> {
        snapshot::decode(content, now_ms)
    }

    /// Returns the content of a snapshot file.
    #[doc(hidden)]
    pub fn to_snapshot(&self) -> Vec<u8> {
        snapshot::encode(self)
    }

    /// Applies a committed batch to a state that belongs to no log.
    #[doc(hidden)]
    pub fn replay(&mut self, batch: &Batch, now_ms: i64) {
        self.update(batch.header(), TransactionMarker::of(batch), now_ms);
        self.committed(i64::MAX);
    }

    /// Forgets the producers that fail `is_active`, unless they have an open transaction.
    #[doc(hidden)]
    pub fn retain(&mut self, is_active: impl Fn(i64) -> bool) {
        self.by_id.retain(|id, producer| producer.transaction.is_some() || is_active(*id));
    }

    /// Returns the remembered batches before `offset`, as a state on which to replay the later ones.
    /// It has no open transactions, and omits the producers that remember only later batches.
    #[doc(hidden)]
    #[must_use]
    pub fn before(&self, offset: i64) -> Self {
        let mut by_id = self.by_id.clone();
        by_id.retain(|_, producer| {
            producer.batches.retain(|batch| batch.last_offset < offset);
            producer.transaction = None;
            !producer.batches.is_empty()
        });
        Self { by_id, ..Self::default() }
    }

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

    /// Applies an appended batch and its marker, if any.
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
            // A control batch emptied by compaction has no transaction left to end.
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

    /// Expires producers idle for `producer.id.expiration.ms`, unless they have an open
    /// transaction.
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

    /// Carries uncommitted transaction ends over from the state before a truncation.
    pub(crate) fn restore_ended(&mut self, before: &Self, end_offset: i64) {
        self.transactions.restore_ended(&before.transactions, end_offset);
    }

    pub(crate) fn write_snapshot(
        &self,
        disk: &dyn Disk,
        dir: &Path,
        offset: i64,
    ) -> Result<(), DiskError> {
        snapshot::write(self, disk, dir, offset)
    }

    /// Loads the latest readable snapshot between `first_offset` and `end_offset`, with its offset.
    /// Deletes snapshots outside that range. An older one misses batches deleted by retention, so
    /// their producers would be rejected.
    pub(crate) fn load(
        disk: &dyn Disk,
        dir: &Path,
        (first_offset, end_offset): (i64, i64),
        now_ms: i64,
    ) -> Result<(Self, i64), DiskError> {
        snapshot::load(disk, dir, first_offset..=end_offset, now_ms)
    }

    /// Like [`Producers::load`] up to an offset, without deleting any snapshot.
    pub(crate) fn as_of(
        disk: &dyn Disk,
        dir: &Path,
        (first_offset, offset): (i64, i64),
        now_ms: i64,
    ) -> Result<(Self, i64), DiskError> {
        snapshot::newest(disk, dir, first_offset..=offset, now_ms)
    }

    /// Removes all snapshots when a log is reset.
    pub(crate) fn remove_all_snapshots(disk: &dyn Disk, dir: &Path) -> Result<(), DiskError> {
        snapshot::remove_before(disk, dir, i64::MAX)
    }

    /// Syncs the newest snapshot at or after `offset`. Returns whether there is one.
    pub(crate) fn sync_newest_snapshot(
        disk: &dyn Disk,
        dir: &Path,
        offset: i64,
    ) -> Result<bool, DiskError> {
        snapshot::sync_newest(disk, dir, offset)
    }

    /// Syncs the final snapshot at `offset`. Returns whether a readable one exists.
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
