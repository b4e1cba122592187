//! Gathers the records of one poll. Their positions become offsets only when they are committed.

use std::sync::Arc;

use connect_api::{ConnectRecord, OffsetMap, SourceBatch, SourceOffsets};

use crate::position::Position;

#[derive(Debug, Default)]
pub(super) struct Batch {
    partition: Arc<OffsetMap>,
    closed: Vec<SourceBatch>,
    /// The records that follow `closed`, and their positions.
    records: Vec<ConnectRecord>,
    positions: Vec<Option<Position>>,
    len: usize,
}

impl Batch {
    pub(super) fn new(partition: Arc<OffsetMap>) -> Batch {
        Batch { partition, ..Batch::default() }
    }

    pub(super) fn len(&self) -> usize {
        self.len
    }

    pub(super) fn push(&mut self, record: ConnectRecord, position: Option<Position>) {
        self.records.push(record);
        self.positions.push(position);
        self.len += 1;
    }

    /// Adds an offset of another source partition.
    pub(super) fn push_offset(&mut self, partition: OffsetMap, offset: OffsetMap) {
        self.close();
        let offsets = SourceOffsets::new(partition.into(), move |_| offset.clone());
        self.closed.push(SourceBatch::new(vec![ConnectRecord::default()], offsets));
        self.len += 1;
    }

    pub(super) fn take(&mut self) -> Vec<SourceBatch> {
        self.close();
        self.len = 0;
        std::mem::take(&mut self.closed)
    }

    fn close(&mut self) {
        let count = self.records.len();
        let records = std::mem::replace(&mut self.records, Vec::with_capacity(count));
        let positions = std::mem::replace(&mut self.positions, Vec::with_capacity(count));
        let offsets = SourceOffsets::new(Arc::clone(&self.partition), move |index| {
            positions[index].as_ref().map_or_default(Position::offset)
        });
        self.closed.push(SourceBatch::new(records, offsets));
    }
}
