//! What is read of a replica's log.

use bytes::{Bytes, BytesMut};
use groups::record::KeyValue;
use protocol::records::{Batch, BatchBuilder, Compression, batches};
use protocol::{ErrorCode, Segment};
use replica::ReadRange;
use storage::DiskFailure;
use storage::log::{Read, ReadError};

use super::hosted::Hosted;

impl Hosted {
    /// As [`Hosted::read`], for others: a failure is remembered.
    pub(super) fn serve_read(
        &self,
        offset: i64,
        max_bytes: usize,
        committed: bool,
    ) -> Result<Bytes, ErrorCode> {
        self.served(self.read(offset, max_bytes, committed))
    }

    /// Likewise of those whose transactions have ended.
    pub(super) fn serve_read_stable(
        &self,
        offset: i64,
        max_bytes: usize,
    ) -> Result<Bytes, ErrorCode> {
        let range = ReadRange { offset, max_bytes, min_one: true };
        self.served(self.replica.read_stable(&range).and_then(bytes))
    }

    fn served(&self, read: Result<Bytes, ReadError>) -> Result<Bytes, ErrorCode> {
        read.map_err(|error| {
            let failed = matches!(&error, ReadError::Disk(e) if e.failure == DiskFailure::Failed);
            self.read_failed.set(self.read_failed.get() || failed);
            ErrorCode::KAFKA_STORAGE_ERROR
        })
    }

    /// Whole batches from `offset` on, up to the end or to what is committed.
    pub(super) fn read(
        &self,
        offset: i64,
        max_bytes: usize,
        committed: bool,
    ) -> Result<Bytes, ReadError> {
        let range = ReadRange { offset, max_bytes, min_one: true };
        let read = if committed {
            self.replica.read_committed(&range)?
        } else {
            self.replica.read_all(&range)?
        };
        bytes(read)
    }

    /// All whole batches in `[from, to)`.
    pub(super) fn batches(&self, from: i64, to: i64) -> Result<Vec<Batch>, String> {
        let mut found = Vec::new();
        let mut offset = from;
        while offset < to {
            let bytes = self.read(offset, 8_000, false).map_err(|e| e.to_string())?;
            let before = offset;
            for batch in batches(bytes) {
                let Ok(batch) = batch else { break };
                let header = batch.header();
                if header.base_offset >= to {
                    return Ok(found);
                }
                if header.next_offset() > offset {
                    offset = header.next_offset();
                    found.push(batch);
                }
            }
            if offset == before {
                return Err(format!("nothing can be read at {offset}, before {to}"));
            }
        }
        Ok(found)
    }
}

fn bytes(read: Read) -> Result<Bytes, ReadError> {
    let slice = match read {
        Read::Empty => return Ok(Bytes::new()),
        Read::Memory(slice) => slice,
        Read::Cold(cold) => match cold.run(false)? {
            Some(slice) => slice,
            None => return Ok(Bytes::new()),
        },
    };
    let mut out = BytesMut::new();
    for piece in &slice.segments {
        if let Segment::Bytes(bytes) = piece {
            out.extend_from_slice(bytes);
        }
    }
    Ok(out.freeze())
}

/// A batch without a producer.
pub(super) fn record_batch(wall_ms: i64, records: &[KeyValue]) -> Option<Bytes> {
    let mut builder = BatchBuilder::new(Compression::None);
    for (key, value) in records {
        builder.append(wall_ms, Some(key), value.as_deref(), &[]).ok()?;
    }
    builder.build().ok()
}
