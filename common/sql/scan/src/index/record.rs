//! A record in a key index.

use std::sync::Arc;

use bytes::Bytes;
use protocol::Str;
use sql_codec::Record;

use crate::table::Stored;

/// The approximate overhead of the allocations of one record.
const OVERHEAD_BYTES: usize = 96;

/// A copy of a record, which does not keep its fetch response in memory.
#[derive(Debug)]
pub(crate) struct IndexedRecord {
    partition: i32,
    record: protocol::records::Record,
}

impl IndexedRecord {
    pub(super) fn new(record: &Record<'_>) -> Self {
        let header = |(name, value): (&[u8], Option<&[u8]>)| {
            (Str::copy(&String::from_utf8_lossy(name)), value.map(Bytes::copy_from_slice))
        };
        let copy = protocol::records::Record {
            offset: record.offset,
            timestamp: record.timestamp_ms,
            key: record.key.as_deref().map(Bytes::copy_from_slice),
            value: record.value.as_deref().map(Bytes::copy_from_slice),
            headers: record.headers.iter().map(header).collect(),
        };
        Self { partition: record.partition, record: copy }
    }

    pub(crate) fn as_record(&self) -> Record<'_> {
        Record::decoded(self.partition, &self.record)
    }

    /// Returns the size of the key and the value.
    pub(crate) fn bytes(&self) -> u64 {
        (length(self.record.key.as_ref()) + length(self.record.value.as_ref())) as u64
    }
}

impl Stored for Arc<IndexedRecord> {
    fn heap_size(&self) -> usize {
        let protocol::records::Record { key, value, headers, .. } = &self.record;
        let header_bytes = headers.iter().map(|(name, value)| name.len() + length(value.as_ref()));
        OVERHEAD_BYTES
            + size_of::<IndexedRecord>()
            + length(key.as_ref())
            + length(value.as_ref())
            + size_of_val(&headers[..])
            + header_bytes.sum::<usize>()
    }
}

fn length(bytes: Option<&Bytes>) -> usize {
    bytes.map_or(0, Bytes::len)
}
