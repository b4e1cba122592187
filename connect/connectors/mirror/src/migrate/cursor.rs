//! Turns one partition's polled records into contiguous batches for an import. No I/O.

use bytes::{Bytes, BytesMut};
use client::TopicPartition;
use protocol::records::{EncodedRecords, NO_TIMESTAMP, empty_batches};

use super::MigrateError;

#[derive(Debug)]
pub(super) struct Cursor {
    partition: TopicPartition,
    /// The target's log end offset after all batches that were returned.
    end: i64,
    /// The consumer's last position. It is before `end` if a batch ends in unused offsets.
    position: i64,
    /// The last batch's timestamp, which gives the following empty batches an age.
    timestamp_ms: i64,
}

impl Cursor {
    pub(super) fn new(partition: TopicPartition, end: i64) -> Self {
        Self { partition, end, position: end, timestamp_ms: NO_TIMESTAMP }
    }

    pub(super) fn position(&self) -> i64 {
        self.position
    }

    /// Returns the batches that extend the target to the consumer's `position`.
    pub(super) fn advance(
        &mut self,
        polled: &[EncodedRecords],
        position: i64,
    ) -> Result<Bytes, MigrateError> {
        // The consumer rewinds automatically if a new leader has truncated the log.
        if position < self.position {
            return Err(self.truncation_error(position));
        }
        let mut out = BytesMut::new();
        for records in polled {
            let batch = records.for_import(self.end).map_err(|error| MigrateError::Batch {
                partition: self.partition.clone(),
                offset: self.end,
                error,
            })?;
            let Some(batch) = batch else { continue };
            let header = batch.header();
            if header.base_offset < self.end {
                return Err(self.truncation_error(header.base_offset));
            }
            self.timestamp_ms = header.max_timestamp;
            self.skip_to(header.base_offset, &mut out);
            out.extend_from_slice(batch.bytes());
            self.end = header.next_offset();
        }
        self.skip_to(position, &mut out);
        self.position = position;
        Ok(out.freeze())
    }

    fn skip_to(&mut self, offset: i64, out: &mut BytesMut) {
        out.extend(empty_batches(self.end..offset, self.timestamp_ms));
        self.end = self.end.max(offset);
    }

    fn truncation_error(&self, offset: i64) -> MigrateError {
        MigrateError::Truncated { partition: self.partition.clone(), copied: self.end, offset }
    }
}

#[cfg(test)]
mod tests {
    use protocol::records::{Batch, BatchBuilder, Compression, Record, Retained, batches};

    use super::*;

    /// Returns a transaction's batch at offsets 10 to 14, compacted to `kept`. Offset 13 is a
    /// tombstone.
    fn compacted(kept: &[i64]) -> EncodedRecords {
        let mut builder = BatchBuilder::new(Compression::Lz4);
        builder.set_base_offset(10);
        builder.set_producer(1, 0, 0);
        builder.set_transactional(true);
        for offset in 10..15 {
            let headers = [("name".into(), Some(Bytes::from("header")))];
            let value = (offset != 13).then_some(&b"value"[..]);
            builder.append(100 - offset, Some(b"key"), value, &headers).unwrap();
        }
        let batch = Batch::parse(&builder.build().unwrap()).unwrap();
        let Ok(Retained::Some(bytes)) = batch.retain(|item| kept.contains(&item.offset), 9_000)
        else {
            panic!("some records are removed");
        };
        Batch::parse(&bytes).unwrap().records().unwrap().next_encoded(5).unwrap().unwrap()
    }

    #[test]
    fn batches_are_contiguous_and_keep_their_records() {
        for (end, kept) in [(0, [11, 12]), (10, [11, 13]), (11, [11, 14]), (-(1 << 33), [10, 12])] {
            let polled = [compacted(&kept)];
            let bytes = Cursor::new(TopicPartition::new("t", 0), end).advance(&polled, 20).unwrap();
            let (mut next, mut found) = (end, Vec::<Record>::new());
            for batch in batches(bytes).map(Result::unwrap) {
                batch.verify_crc().unwrap();
                assert!(batch.header().is_importable());
                assert_eq!(batch.header().base_offset, next);
                next = batch.header().next_offset();
                found.extend(batch.records().unwrap().map(Result::unwrap));
            }
            assert_eq!((next, found), (20, polled[0].iter().map(|item| item.decode()).collect()));
        }
    }

    #[test]
    fn rewinding_consumer_is_reported_as_truncation() {
        for (polled, position) in [(Vec::new(), 11), (vec![compacted(&[11, 12])], 15)] {
            let result = Cursor::new(TopicPartition::new("t", 0), 12).advance(&polled, position);
            assert!(matches!(result, Err(MigrateError::Truncated { offset: 11, .. })));
        }
    }
}
