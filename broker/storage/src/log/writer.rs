//! Buffers the batches of a segment that compaction or a repair writes.

use protocol::records::BatchHeader;

use super::segment::Segment;
use crate::DiskError;

/// Bytes per write.
pub(super) const WRITE_BYTES: usize = 1024 * 1024;

pub(super) struct SegmentWriter<'a> {
    pub(super) segment: &'a Segment,
    index_interval_bytes: u32,
    waiting: Vec<u8>,
    headers: Vec<BatchHeader>,
}

impl<'a> SegmentWriter<'a> {
    pub(super) fn new(segment: &'a Segment, index_interval_bytes: u32) -> Self {
        Self { segment, index_interval_bytes, waiting: Vec::new(), headers: Vec::new() }
    }

    pub(super) fn position(&self) -> u64 {
        self.segment.len() + self.waiting.len() as u64
    }

    /// Appends a batch that was just parsed or built.
    pub(super) fn push(&mut self, batch: &[u8]) -> Result<(), DiskError> {
        self.headers.extend(BatchHeader::parse(batch));
        self.waiting.extend_from_slice(batch);
        if self.waiting.len() >= WRITE_BYTES { self.flush() } else { Ok(()) }
    }

    /// Writes the buffered batches, without a sync.
    pub(super) fn flush(&mut self) -> Result<(), DiskError> {
        self.segment.append_all(&self.waiting, &self.headers, self.index_interval_bytes)?;
        self.waiting.clear();
        self.headers.clear();
        Ok(())
    }
}
