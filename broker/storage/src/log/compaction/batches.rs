//! Reads the batches of a closed segment in order, many at a time.

use bytes::Bytes;
use protocol::records::{Batch, RecordsError};

use super::super::ReadError;
use super::super::read::{copy, read_error};
use super::super::segment::Segment;
use super::super::walk::WalkError;

/// Bytes per read. A larger batch is read whole.
const CHUNK_BYTES: u64 = 1024 * 1024;

pub(super) struct SegmentBatches<'a> {
    segment: &'a Segment,
    /// Where the next batch begins.
    position: u64,
    /// Buffered data from `position`.
    chunk: Bytes,
}

impl<'a> SegmentBatches<'a> {
    pub(super) fn new(segment: &'a Segment) -> Self {
        Self { segment, position: 0, chunk: Bytes::new() }
    }

    /// Returns the next batch after verifying it, since compaction would give a corrupt one a valid
    /// CRC.
    pub(super) fn next(&mut self) -> Result<Option<Batch>, ReadError> {
        loop {
            let needed = match Batch::parse(&self.chunk) {
                Ok(batch) => {
                    batch.verify_crc().map_err(|reason| self.corrupt(reason))?;
                    self.chunk = self.chunk.slice(batch.bytes().len()..);
                    self.position += batch.bytes().len() as u64;
                    return Ok(Some(batch));
                }
                Err(RecordsError::NotEnough { needed, .. }) => needed as u64,
                Err(reason) => return Err(self.corrupt(reason)),
            };
            let left = self.segment.len() - self.position;
            if left == 0 {
                return Ok(None);
            }
            if needed > left {
                let (needed, have) = (needed as usize, left as usize);
                return Err(self.corrupt(RecordsError::NotEnough { needed, have }));
            }
            let len = needed.max(CHUNK_BYTES).min(left) as usize;
            self.chunk = copy(self.segment, self.position, len)?;
        }
    }

    pub(super) fn corrupt(&self, reason: RecordsError) -> ReadError {
        read_error(self.segment, self.position, WalkError::Bad(reason))
    }
}
