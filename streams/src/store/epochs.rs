//! Leader epochs, which order records that have the same offset.
//!
//! After truncation, a partition reuses offsets with a higher leader epoch. Release 0.1 stores no
//! epochs, so they are appended after the fields that it reads, in the order of their positions and
//! origins.

use super::meta::{MetaError, OriginOffset, Position, Progress};
use bytes::{Buf, BufMut, Bytes, BytesMut};
use std::cmp::Ordering;

/// Epoch of data written by release 0.1.
pub(crate) const UNKNOWN: i32 = -1;

/// An unknown epoch compares equal to any other.
fn order(a: i32, b: i32) -> Ordering {
    if a < 0 || b < 0 { Ordering::Equal } else { a.cmp(&b) }
}

impl Position {
    /// Compares two positions in the same partition.
    pub(crate) fn is_after(&self, other: &Position) -> bool {
        order(self.epoch, other.epoch).then(self.next.cmp(&other.next)).is_gt()
    }

    /// Whether the record at `offset`, written under `epoch`, was read before.
    pub(crate) fn includes(&self, offset: i64, epoch: i32) -> bool {
        offset < self.next && order(epoch, self.epoch).is_le()
    }
}

impl OriginOffset {
    /// Whether a record that descends from `at` is at or before this one.
    pub(crate) fn includes(&self, at: &OriginOffset) -> bool {
        let by_offset = (at.offset, at.index).cmp(&(self.offset, self.index));
        order(at.epoch, self.epoch).then(by_offset).is_le()
    }
}

impl Progress {
    fn epochs_mut(&mut self) -> impl Iterator<Item = &mut i32> {
        let positions = self.positions.values_mut().map(|position| &mut position.epoch);
        positions.chain(self.origins.values_mut().map(|seen| &mut seen.epoch))
    }

    fn epochs(&self) -> impl Iterator<Item = i32> {
        let positions = self.positions.values().map(|position| position.epoch);
        positions.chain(self.origins.values().map(|seen| seen.epoch))
    }

    pub(crate) fn has_epochs(&self) -> bool {
        self.epochs().any(|epoch| epoch >= 0)
    }

    pub(crate) fn encode_epochs(&self, out: &mut BytesMut) {
        self.epochs().for_each(|epoch| out.put_i32(epoch));
    }

    /// Decodes the output of [`Progress::encode_epochs`] for the same progress.
    pub(crate) fn decode_epochs(&mut self, input: &mut Bytes) -> Result<(), MetaError> {
        for epoch in self.epochs_mut() {
            *epoch = input.try_get_i32().map_err(|_| MetaError::NotEnough)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::Uuid;

    #[test]
    fn higher_epoch_at_reused_offset_is_a_new_record() {
        let read = |epoch| Position { topic_id: Uuid::ZERO, next: 10, epoch };
        for (epoch, offset, known) in [(5, 9, true), (4, 9, true), (5, 10, false), (6, 0, false)] {
            assert_eq!(read(5).includes(offset, epoch), known, "{epoch} {offset}");
        }
        assert!(read(UNKNOWN).includes(9, 5) && read(5).includes(9, UNKNOWN));
    }

    #[test]
    fn descendants_are_ordered_by_epoch_offset_and_index() {
        let at = |epoch, offset, index| OriginOffset { epoch, offset, index };
        let seen = at(5, 9, 2);
        for known in [at(5, 9, 2), at(5, 8, 7), at(4, 9, 3), at(UNKNOWN, 9, 1)] {
            assert!(seen.includes(&known), "{known:?}");
        }
        for new in [at(5, 9, 3), at(5, 10, 0), at(6, 0, 0), at(UNKNOWN, 10, 0)] {
            assert!(!seen.includes(&new), "{new:?}");
        }
        assert!(at(UNKNOWN, 9, 2).includes(&at(5, 9, 1)));
    }
}
