//! One producer, as a partition knows it.

/// Batches that are remembered of one producer: as many as a client may have in flight.
pub const BATCHES_KEPT: usize = 5;
/// No marker of a transaction has been seen.
pub(super) const NO_COORDINATOR_EPOCH: i32 = -1;

/// One remembered batch.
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
    /// Oldest first, at most [`BATCHES_KEPT`]; empty when the marker of a transaction has brought a new epoch.
    pub(super) batches: Vec<SeenBatch>,
    /// When it last wrote, or was read back, by this broker's clock (records may have any timestamp).
    pub(super) seen_ms: i64,
    /// Timestamp of its last batch or marker.
    pub(super) last_timestamp: i64,
    /// Of the last marker.
    pub(super) coordinator_epoch: i32,
    /// First offset of its running transaction.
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

    /// The sequence number that comes next.
    pub(super) fn next_sequence(&self) -> i32 {
        match self.last() {
            Some(last) if last.last_sequence < i32::MAX => last.last_sequence + 1,
            _ => 0,
        }
    }

    /// It writes under this epoch now.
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

/// What is to be seen of a producer from outside (DescribeProducers).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ProducerState {
    /// Its id.
    pub producer_id: i64,
    /// Its newest epoch.
    pub epoch: i16,
    /// Sequence number of its last record, -1 without one.
    pub last_sequence: i32,
    /// Of its last batch or marker, ms since 1970.
    pub last_timestamp: i64,
    /// Coordinator epoch of its last marker, -1 without one.
    pub coordinator_epoch: i32,
    /// Where its running transaction begins.
    pub transaction_start: Option<i64>,
}

/// The last that a producer has written: compaction keeps the batch, if need be without records.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LastBatch {
    /// Offset of its last record.
    Data(i64),
    /// A marker under this epoch.
    Marker(i16),
}
