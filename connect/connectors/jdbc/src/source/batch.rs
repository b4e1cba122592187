//! Batches rows as records, each with an offset that is safe to resume from.
//!
//! Several rows may share a position, such as a timestamp. Only the last of them carries it; the
//! others carry the position before, so that all of them are read again after a kill between them.
//! Which is the last shows only with the next row, so one row is held back.

use connect_api::SchemaAndValue;

use super::position::Position;

/// A batch is full at this size, however few rows it has.
const MAX_BATCH_BYTES: usize = 4 << 20;

/// Values with their resume positions.
pub(super) type Batch = Vec<(SchemaAndValue, Position)>;

#[derive(Debug)]
pub(super) struct Batcher {
    max_rows: usize,
    batch: Batch,
    bytes: usize,
    /// The last position of which all rows have come.
    complete: Position,
    pending: Option<(SchemaAndValue, Position)>,
}

impl Batcher {
    pub(super) fn new(start: Position, max_rows: usize) -> Batcher {
        Batcher { max_rows, batch: Vec::new(), bytes: 0, complete: start, pending: None }
    }

    /// Takes the next row, and gives a batch when one is full.
    pub(super) fn push(
        &mut self,
        value: SchemaAndValue,
        position: Position,
        bytes: usize,
    ) -> Option<Batch> {
        self.flush_pending(Some(&position));
        self.pending = Some((value, position));
        self.bytes += bytes;
        let is_full = self.batch.len() >= self.max_rows || self.bytes >= MAX_BATCH_BYTES;
        (is_full && !self.batch.is_empty()).then(|| {
            self.bytes = bytes;
            let next = Vec::with_capacity(self.batch.len());
            std::mem::replace(&mut self.batch, next)
        })
    }

    /// The rest, after the last row of a reading that has not failed.
    pub(super) fn finish(mut self) -> Batch {
        self.flush_pending(None);
        self.batch
    }

    fn flush_pending(&mut self, next: Option<&Position>) {
        let Some((value, position)) = self.pending.take() else { return };
        if next != Some(&position) {
            self.complete = position;
        }
        self.batch.push((value, self.complete.clone()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn batches(numbers: &[i64], max_rows: usize, bytes: usize) -> Vec<Vec<i64>> {
        let at = |number| Position { timestamp: None, number: Some(number) };
        let mut batcher = Batcher::new(at(0), max_rows);
        let mut batches: Vec<Batch> = numbers
            .iter()
            .filter_map(|number| batcher.push(SchemaAndValue::NULL, at(*number), bytes))
            .collect();
        batches.push(batcher.finish());
        batches.iter().map(|batch| batch.iter().filter_map(|(_, at)| at.number).collect()).collect()
    }

    #[test]
    fn only_last_row_of_position_advances_offset() {
        assert_eq!(batches(&[1, 1, 1, 2, 3, 3], 2, 1), [[0, 0], [1, 2], [2, 3]]);
    }

    #[test]
    fn limits_batch_bytes() {
        assert_eq!(batches(&[1, 2, 3], 1000, MAX_BATCH_BYTES), [[1], [2], [3]]);
    }
}
