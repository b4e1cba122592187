//! Whether a batch or a marker may be appended (Kafka's `ProducerAppendInfo`, `UnifiedLog.analyzeAndValidateProducerState`).

use protocol::records::{BatchHeader, TransactionMarker};
use thiserror::Error;

use super::verification::Verification;
use super::{Producer, Producers};

/// First version of transactions in which each gets an epoch of its own (KIP-890, KIP-1228).
const RAISED_EPOCH_VERSION: i8 = 2;

/// What to do with a producer's batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SequenceCheck {
    /// Append it.
    Append,
    /// It has been appended before: answer as then.
    Duplicate {
        /// Offset of its first record.
        base_offset: i64,
        /// Its max timestamp.
        timestamp: i64,
    },
}

/// Why a producer's batch must not be appended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum SequenceError {
    /// A newer instance of the producer has written (INVALID_PRODUCER_EPOCH).
    #[error("epoch {got} of producer {producer_id} is older than {current}")]
    OldEpoch {
        /// The producer.
        producer_id: i64,
        /// Epoch of the batch.
        got: i16,
        /// Newest known epoch.
        current: i16,
    },
    /// A batch is missing before this one (OUT_OF_ORDER_SEQUENCE_NUMBER).
    #[error("sequence {got} of producer {producer_id} where {expected} was expected")]
    OutOfOrder {
        /// The producer.
        producer_id: i64,
        /// First sequence of the batch.
        got: i32,
        /// The next in order.
        expected: i32,
    },
    /// A producer id without a sequence (INVALID_RECORD).
    #[error("a batch of producer {producer_id} has no sequence number")]
    NoSequence {
        /// The producer.
        producer_id: i64,
    },
    /// A batch of a transaction that does not run here, and that was not verified (INVALID_TXN_STATE).
    #[error("the partition is not part of an ongoing transaction of producer {producer_id}")]
    NoTransaction {
        /// The producer.
        producer_id: i64,
    },
    /// A batch outside of the transaction that its producer has begun here (INVALID_TXN_STATE).
    #[error("producer {producer_id} wrote outside of its running transaction")]
    OutsideTransaction {
        /// The producer.
        producer_id: i64,
    },
}

/// Why the marker of a transaction must not be appended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum MarkerError {
    /// The producer has gone on to a newer epoch (INVALID_PRODUCER_EPOCH).
    #[error("a marker of epoch {got} for producer {producer_id}, whose epoch is {current}")]
    OldEpoch {
        /// The producer.
        producer_id: i64,
        /// Epoch of the marker.
        got: i16,
        /// Newest known epoch.
        current: i16,
    },
    /// Another coordinator has taken over since (TRANSACTION_COORDINATOR_FENCED).
    #[error(
        "a marker of coordinator epoch {got} for producer {producer_id} after one of {current}"
    )]
    OldCoordinator {
        /// The producer.
        producer_id: i64,
        /// Coordinator epoch of the marker.
        got: i32,
        /// Of the last marker.
        current: i32,
    },
}

impl Producers {
    /// Decides about a client's batch that is about to be appended; batches without a producer always pass. One of a transaction passes
    /// when that runs here already; see [`Producers::check_verified`].
    ///
    /// # Errors
    /// [`SequenceError`].
    pub fn check(&self, header: &BatchHeader) -> Result<SequenceCheck, SequenceError> {
        self.check_verified(header, None)
    }

    /// As [`Producers::check`], for a batch whose transaction was verified.
    ///
    /// # Errors
    /// [`SequenceError`].
    pub fn check_verified(
        &self,
        header: &BatchHeader,
        verification: Option<Verification>,
    ) -> Result<SequenceCheck, SequenceError> {
        if !header.has_producer() {
            return Ok(SequenceCheck::Append);
        }
        let (producer_id, got) = (header.producer_id, header.base_sequence);
        if got < 0 {
            return Err(SequenceError::NoSequence { producer_id });
        }
        let known = self.by_id.get(&producer_id);
        if let Some(duplicate) = known.and_then(|known| duplicate_of(known, header)) {
            return Ok(duplicate);
        }
        self.check_transaction(header, verification)?;
        if let Some(verifying) = self.verifying.get(&producer_id) {
            // One whose epoch is raised with each transaction begins anew each time.
            let is_unknown = known.is_none_or(|known| known.batches.is_empty());
            let expected = match verifying.is_epoch_raised && is_unknown {
                true => 0,
                false => verifying.lowest_sequence,
            };
            if got > expected {
                return Err(SequenceError::OutOfOrder { producer_id, got, expected });
            }
        }
        let Some(known) = known else { return Ok(SequenceCheck::Append) };
        let expected = if header.producer_epoch > known.epoch { 0 } else { known.next_sequence() };
        if got == expected {
            return Ok(SequenceCheck::Append);
        }
        Err(SequenceError::OutOfOrder { producer_id, got, expected })
    }

    /// Whether a batch is of the epoch and the transaction that it must be of: all that is looked at in a batch of a coordinator, which
    /// has no sequence numbers.
    ///
    /// # Errors
    /// [`SequenceError`].
    pub fn check_transaction(
        &self,
        header: &BatchHeader,
        verification: Option<Verification>,
    ) -> Result<(), SequenceError> {
        let (producer_id, got) = (header.producer_id, header.producer_epoch);
        let known = self.by_id.get(&producer_id);
        if let Some(current) = known.map(|known| known.epoch).filter(|current| got < *current) {
            return Err(SequenceError::OldEpoch { producer_id, got, current });
        }
        let runs = known.is_some_and(|known| known.transaction.is_some());
        if !header.is_transactional() {
            return if runs {
                Err(SequenceError::OutsideTransaction { producer_id })
            } else {
                Ok(())
            };
        }
        if self.is_in_transaction(producer_id, got) {
            return Ok(());
        }
        let valid = self.verifying.get(&producer_id).map(|verifying| verifying.verification);
        let is_verified = verification.is_some() && verification == valid;
        if is_verified { Ok(()) } else { Err(SequenceError::NoTransaction { producer_id }) }
    }

    /// Whether a transaction of the producer runs here. Under a newer epoch than the known one it may have ended.
    pub fn is_in_transaction(&self, producer_id: i64, epoch: i16) -> bool {
        let known = self.by_id.get(&producer_id);
        known.is_some_and(|known| known.epoch == epoch && known.transaction.is_some())
    }

    /// Decides about a marker that is about to be appended by a transaction's coordinator.
    ///
    /// From transaction version 2 on it has the epoch after that of the records. One that comes again is recognised by the same epoch
    /// where no transaction runs: it may be appended again.
    ///
    /// # Errors
    /// [`MarkerError`].
    pub fn check_marker(
        &self,
        producer_id: i64,
        epoch: i16,
        marker: &TransactionMarker,
        transaction_version: i8,
    ) -> Result<(), MarkerError> {
        let Some(known) = self.by_id.get(&producer_id) else { return Ok(()) };
        let raises = transaction_version >= RAISED_EPOCH_VERSION;
        let is_late = epoch == known.epoch && raises && known.transaction.is_some();
        if epoch < known.epoch || is_late {
            let (got, current) = (epoch, known.epoch);
            return Err(MarkerError::OldEpoch { producer_id, got, current });
        }
        let (got, current) = (marker.coordinator_epoch, known.coordinator_epoch);
        if got < current {
            return Err(MarkerError::OldCoordinator { producer_id, got, current });
        }
        Ok(())
    }
}

/// The batch that was appended before with the same sequence numbers.
fn duplicate_of(known: &Producer, header: &BatchHeader) -> Option<SequenceCheck> {
    if known.epoch != header.producer_epoch {
        return None;
    }
    let (first, last) = (header.base_sequence, header.last_sequence());
    let mut seen = known.batches.iter();
    let seen = seen.find(|batch| batch.base_sequence() == first && batch.last_sequence == last)?;
    let (base_offset, timestamp) = (seen.base_offset(), seen.timestamp);
    Some(SequenceCheck::Duplicate { base_offset, timestamp })
}
