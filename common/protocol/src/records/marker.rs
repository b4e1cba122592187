//! Transaction markers, each the only record of a control batch.
//!
//! Source: Kafka's `EndTransactionMarker` and `ControlRecordType`; KIP-98.

use bytes::Bytes;

use super::{Batch, BatchBuilder, Compression, NO_SEQUENCE, RecordsError};

const VERSION: i16 = 0;
const ABORT: i16 = 0;
const COMMIT: i16 = 1;
/// Enough for a key and a value of four bytes or a little more each.
const MAX_BYTES: usize = 1024;

/// Outcome of a transaction and the coordinator epoch that decided it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TransactionMarker {
    /// Leader epoch of the partition of `__transaction_state`.
    pub coordinator_epoch: i32,
    /// Committed, or else aborted.
    pub is_commit: bool,
}

impl TransactionMarker {
    /// Returns the batch's marker, or `None` for data, other control records and emptied batches.
    pub fn of(batch: &Batch) -> Option<Self> {
        if !batch.header().is_control() || !batch.header().has_producer() {
            return None;
        }
        let record = batch.records_within(MAX_BYTES).ok()?.next()?.ok()?;
        let (_, key) = record.key.as_ref()?.split_first_chunk::<2>()?;
        let (_, value) = record.value.as_ref()?.split_first_chunk::<2>()?;
        let is_commit = match i16::from_be_bytes(*key.first_chunk()?) {
            ABORT => false,
            COMMIT => true,
            _ => return None,
        };
        Some(Self { coordinator_epoch: i32::from_be_bytes(*value.first_chunk()?), is_commit })
    }

    /// Builds the control batch that ends a producer's transaction.
    ///
    /// # Errors
    /// [`RecordsError`] of a batch that cannot be built.
    pub fn batch(
        &self,
        producer_id: i64,
        producer_epoch: i16,
        timestamp_ms: i64,
    ) -> Result<Bytes, RecordsError> {
        let kind = if self.is_commit { COMMIT } else { ABORT };
        let key = [VERSION.to_be_bytes(), kind.to_be_bytes()].concat();
        let value = [&VERSION.to_be_bytes()[..], &self.coordinator_epoch.to_be_bytes()].concat();
        let mut builder = BatchBuilder::new(Compression::None);
        builder.set_producer(producer_id, producer_epoch, NO_SEQUENCE);
        builder.set_transactional(true);
        builder.set_control(true);
        builder.append(timestamp_ms, Some(&key), Some(&value), &[])?;
        builder.build()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn marker_round_trips() {
        for is_commit in [true, false] {
            let marker = TransactionMarker { coordinator_epoch: 7, is_commit };
            let batch = Batch::parse(&marker.batch(5, 2, 1_000).unwrap()).unwrap();
            assert_eq!(TransactionMarker::of(&batch), Some(marker));
            let header = batch.header();
            assert!(header.is_control() && header.is_transactional());
            assert_eq!((header.producer_id, header.producer_epoch), (5, 2));
            assert_eq!(header.base_sequence, NO_SEQUENCE);
            assert_eq!(TransactionMarker::of(&Batch::parse(&batch.emptied()).unwrap()), None);
        }
    }

    /// As Kafka's `ControlRecordType` and `EndTransactionMarker` write them.
    #[test]
    fn key_and_value_match_kafka() {
        let marker = TransactionMarker { coordinator_epoch: 0x0102_0304, is_commit: true };
        let batch = Batch::parse(&marker.batch(5, 2, 1_000).unwrap()).unwrap();
        let record = batch.records().unwrap().next().unwrap().unwrap();
        assert_eq!(record.key.unwrap(), &[0, 0, 0, 1][..]);
        assert_eq!(record.value.unwrap(), &[0, 0, 1, 2, 3, 4][..]);
    }
}
