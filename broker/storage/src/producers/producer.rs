//! Per-partition state of one producer.

/// Number of batches retained per producer, which is a client's maximum in flight.
pub const BATCHES_KEPT: usize = 5;
/// Coordinator epoch before the first transaction marker.
pub(super) const NO_COORDINATOR_EPOCH: i32 = -1;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct SeenBatch {
    pub(super) last_sequence: i32,
    pub(super) last_offset: i64,
    pub(super) offset_delta: i32,
    pub(super) timestamp: i64,
}

impl SeenBatch {
    pub(super) fn base_sequence(&self) -> i32 {
        let base = i64::from(self.last_sequence) - i64::from(self.offset_delta);
        if base >= 0 { base as i32 } else { (base + i64::from(i32::MAX) + 1) as i32 }
    }

    pub(super) fn base_offset(&self) -> i64 {
        self.last_offset - i64::from(self.offset_delta)
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Producer {
    pub(super) epoch: i16,
    /// Oldest first, at most [`BATCHES_KEPT`]. Empty after a marker bumps the epoch.
    pub(super) batches: Vec<SeenBatch>,
    /// Broker time of the last write or reload. Record timestamps can be arbitrary.
    pub(super) seen_ms: i64,
    /// Timestamp of its last batch or marker.
    pub(super) last_timestamp: i64,
    /// Coordinator epoch of the last marker.
    pub(super) coordinator_epoch: i32,
    /// First offset of the open transaction.
    pub(super) transaction: Option<i64>,
}

impl Producer {
    pub(super) fn new(epoch: i16, now_ms: i64) -> Self {
        Self {
            epoch,
            batches: Vec::new(),
            seen_ms: now_ms,
            last_timestamp: -1,
            coordinator_epoch: NO_COORDINATOR_EPOCH,
            transaction: None,
        }
    }

    pub(super) fn last(&self) -> Option<&SeenBatch> {
        self.batches.last()
    }

    pub(super) fn next_sequence(&self) -> i32 {
        match self.last() {
            Some(last) if last.last_sequence < i32::MAX => last.last_sequence + 1,
            _ => 0,
        }
    }

    pub(super) fn set_epoch(&mut self, epoch: i16) {
        if self.epoch != epoch {
            self.epoch = epoch;
            self.batches.clear();
        }
    }

    pub(super) fn remember(&mut self, batch: SeenBatch) {
        if self.batches.capacity() == 0 {
            self.batches.reserve_exact(BATCHES_KEPT);
        }
        if self.batches.len() == BATCHES_KEPT {
            self.batches.remove(0);
        }
        self.batches.push(batch);
        self.last_timestamp = batch.timestamp;
    }
}

/// State of a producer, as reported by DescribeProducers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ProducerState {
    /// Producer id.
    pub producer_id: i64,
    /// Latest producer epoch.
    pub epoch: i16,
    /// Sequence number of its last record, -1 without one.
    pub last_sequence: i32,
    /// Timestamp of the last batch or marker, in milliseconds since the Unix epoch.
    pub last_timestamp: i64,
    /// Coordinator epoch of its last marker, -1 without one.
    pub coordinator_epoch: i32,
    /// First offset of the open transaction.
    pub transaction_start: Option<i64>,
}

/// A producer's last batch. Compaction retains it, as an empty batch if necessary.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LastBatch {
    /// Offset of its last record.
    Data(i64),
    /// A marker under this epoch.
    Marker(i16),
}
