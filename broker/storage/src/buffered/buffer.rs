//! The unwritten end of a file. Does no I/O.

use std::collections::VecDeque;
use std::fmt;
use std::io::IoSlice;
use std::ops::Range;
use std::sync::Arc;

use bytes::{Buf, Bytes};

use super::Buffering;

/// A buffer is full at this many chunks, which it reaches only while flushes lag.
const MAX_CHUNKS: u64 = 4;
/// A buffer is full at this many batches, which one system call can write.
const MAX_BATCHES: usize = 256;

/// Consecutive batches, which share their memory with the log's hot tail.
pub(super) struct Buffer {
    batches: VecDeque<Bytes>,
    /// Their positions in the file.
    range: Range<u64>,
    pub(super) buffering: Arc<Buffering>,
}

impl Buffer {
    pub(super) fn new(start: u64, buffering: Arc<Buffering>) -> Self {
        Self { batches: VecDeque::new(), range: start..start, buffering }
    }

    pub(super) fn start(&self) -> u64 {
        self.range.start
    }

    pub(super) fn is_empty(&self) -> bool {
        self.range.is_empty()
    }

    pub(super) fn is_full(&self) -> bool {
        self.batches.len() >= MAX_BATCHES
            || self.range.end - self.range.start >= MAX_CHUNKS * self.buffering.chunk_bytes
    }

    pub(super) fn push(&mut self, batch: Bytes) {
        self.buffering.memory.charge(batch.len());
        self.range.end += batch.len() as u64;
        self.batches.push_back(batch);
    }

    fn len_before(&self, end: u64) -> usize {
        end.min(self.range.end).saturating_sub(self.range.start) as usize
    }

    pub(super) fn slices_before(&self, end: u64) -> Vec<IoSlice<'_>> {
        let mut remaining = self.len_before(end);
        let slices = self.batches.iter().map_while(|batch| {
            let len = batch.len().min(remaining);
            remaining -= len;
            (len > 0).then(|| IoSlice::new(&batch[..len]))
        });
        slices.collect()
    }

    pub(super) fn remove_before(&mut self, end: u64) {
        let mut remaining = self.len_before(end);
        self.buffering.memory.release(remaining);
        self.range.start += remaining as u64;
        while let Some(batch) = self.batches.pop_front_if(|batch| batch.len() <= remaining) {
            remaining -= batch.len();
        }
        if let Some(batch) = self.batches.front_mut() {
            batch.advance(remaining);
        }
    }

    /// Copies the bytes that a read of `out` at `offset` covers, and returns their range in `out`.
    pub(super) fn copy_to(&self, out: &mut [u8], offset: u64) -> Range<usize> {
        let out_len = out.len() as u64;
        let index = |position: u64| position.saturating_sub(offset).min(out_len) as usize;
        // Most reads are the journal's, of the newest batches.
        let mut end = self.range.end;
        for batch in self.batches.iter().rev() {
            if end <= offset {
                break;
            }
            let start = end - batch.len() as u64;
            let part = &mut out[index(start)..index(end)];
            part.copy_from_slice(&batch[offset.saturating_sub(start) as usize..][..part.len()]);
            end = start;
        }
        index(self.range.start)..index(self.range.end)
    }
}

impl Drop for Buffer {
    fn drop(&mut self) {
        self.buffering.memory.release(self.len_before(u64::MAX));
    }
}

/// Omits the batches, which hold record data.
impl fmt::Debug for Buffer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Buffer").field("range", &self.range).finish_non_exhaustive()
    }
}
