//! The in-memory tail of a partition, which serves recent small batches without system calls.
//!
//! Batches are copied, because a slice would keep its whole request frame alive, outside the
//! budget.

use std::collections::VecDeque;

use bytes::{Bytes, BytesMut};
use protocol::Segment;

use super::config::{HOT_TAIL_BYTES, HotBudget};
use super::read::LogSlice;
use crate::buffered::BatchBytes;

/// A read of more batches than this is coalesced if they are small, since `writev` has a per-slice
/// cost.
const JOIN_FROM_BATCHES: usize = 16;
const JOIN_BELOW_BATCH_BYTES: usize = 4096;

#[derive(Debug)]
struct HotBatch {
    base_offset: i64,
    next_offset: i64,
    bytes: Bytes,
}

#[derive(Debug)]
pub(super) struct HotTail {
    batches: VecDeque<HotBatch>,
    bytes: usize,
    budget: HotBudget,
}

impl HotTail {
    pub(super) fn new(budget: HotBudget) -> Self {
        Self { batches: VecDeque::new(), bytes: 0, budget }
    }

    /// Caches an appended batch if it is owned.
    pub(super) fn push(&mut self, base_offset: i64, next_offset: i64, batch: BatchBytes<'_>) {
        let BatchBytes::Owned(bytes) = batch else {
            // Drop older batches, because the cache must be contiguous.
            return self.clear();
        };
        let len = bytes.len();
        while self.bytes + len > HOT_TAIL_BYTES {
            self.evict();
        }
        while !self.budget.has_capacity(len) {
            if !self.evict() {
                return;
            }
        }
        self.budget.charge(len);
        self.bytes += len;
        self.batches.push_back(HotBatch { base_offset, next_offset, bytes });
    }

    fn evict(&mut self) -> bool {
        let Some(old) = self.batches.pop_front() else { return false };
        self.bytes -= old.bytes.len();
        self.budget.release(old.bytes.len());
        true
    }

    /// Evicts batches before `offset`, which have been rewritten on disk.
    pub(super) fn evict_before(&mut self, offset: i64) {
        while self.batches.front().is_some_and(|batch| batch.base_offset < offset) {
            self.evict();
        }
    }

    pub(super) fn clear(&mut self) {
        self.budget.release(self.bytes);
        self.bytes = 0;
        self.batches = VecDeque::new();
    }

    /// Reads whole batches from `offset` to `end_offset`, up to `max_bytes` or at least one if
    /// `min_one`. Returns `None` if the offset is not cached or the range does not fit, which a
    /// file read reports.
    pub(super) fn read(
        &self,
        offset: i64,
        end_offset: i64,
        max_bytes: usize,
        min_one: bool,
    ) -> Option<LogSlice> {
        if self.batches.front()?.base_offset > offset {
            return None;
        }
        let start = self.batches.partition_point(|b| b.next_offset <= offset);
        let mut len = 0;
        let mut count = 0;
        for batch in self.batches.range(start..) {
            if batch.next_offset > end_offset {
                break;
            }
            if len + batch.bytes.len() > max_bytes && !(min_one && count == 0) {
                return None;
            }
            len += batch.bytes.len();
            count += 1;
        }
        let batches = self.batches.range(start..start + count);
        let segments = if count > JOIN_FROM_BATCHES && len < count * JOIN_BELOW_BATCH_BYTES {
            let mut joined = BytesMut::with_capacity(len);
            batches.for_each(|batch| joined.extend_from_slice(&batch.bytes));
            vec![Segment::Bytes(joined.freeze())]
        } else {
            batches.map(|batch| Segment::Bytes(batch.bytes.clone())).collect()
        };
        Some(LogSlice { segments, len })
    }
}

impl Drop for HotTail {
    fn drop(&mut self) {
        self.budget.release(self.bytes);
    }
}
