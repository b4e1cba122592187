//! Progress of a `put`, kept for retries.

use connect_api::{RawRecord, SinkRecord, TopicPartition};

/// An offset alone would also fit a record of a topic that was created again.
type RecordId = (TopicPartition, i64, Option<i64>, RawRecord);

#[derive(Debug, Default)]
pub(super) struct Progress {
    /// The number of the records, and the first and the last of them.
    records: (usize, [Option<RecordId>; 2]),
    /// Number of leading records that are accepted or reported.
    pub(super) done: usize,
}

impl Progress {
    /// Returns whether these records are a retry, and resets otherwise.
    pub(super) fn begin(&mut self, records: &[SinkRecord]) -> bool {
        let identity = |record: &SinkRecord| {
            (record.original.clone(), record.offset, record.record.timestamp_ms, record.raw.clone())
        };
        let records =
            (records.len(), [records.first(), records.last()].map(|record| record.map(identity)));
        let is_retry = self.records == records;
        if !is_retry {
            *self = Progress { records, done: 0 };
        }
        is_retry
    }
}
