//! A view of a log's segments for copying them to the archive, without the log's lock.

use std::sync::Arc;

use bytes::Bytes;

use super::read::{copy, position_of};
use super::segment::Segment;
use super::verify::{Item, Verifier};
use super::{AbortedSearch, AbortedTransaction, Log, ReadError};

/// The segments of a log at one time. Unlike [`Log::read`], it also reads below the log start. All
/// methods but [`LogSnapshot::first_offset`] block.
#[derive(Debug)]
pub struct LogSnapshot {
    /// Never empty.
    segments: Vec<Arc<Segment>>,
}

impl Log {
    /// Returns the segments that have `offset` or later ones.
    #[doc(hidden)]
    pub fn snapshot_from(&self, offset: i64) -> LogSnapshot {
        LogSnapshot { segments: segments_from(&self.segments, offset).to_vec() }
    }
}

impl LogSnapshot {
    pub fn first_offset(&self) -> i64 {
        self.segments[0].base_offset()
    }

    /// Returns the size of the batches from `from` to `to`.
    ///
    /// # Errors
    /// As [`Log::read`].
    pub fn bytes_between(&self, from: i64, to: i64) -> Result<u64, ReadError> {
        let mut bytes = 0;
        for (at, segment) in self.between(from, to).enumerate() {
            let start = if at == 0 { position_of(segment, from)? } else { 0 };
            bytes += self.end_in(segment, to)?.saturating_sub(start);
        }
        Ok(bytes)
    }

    /// Reads about `max_bytes` of the batches from `from` to `to`. The first batch is whole, and the
    /// last may not be. All are verified. The result is empty only if there are no such batches.
    ///
    /// # Errors
    /// As [`Log::read`].
    pub fn read(&self, from: i64, to: i64, max_bytes: usize) -> Result<Bytes, ReadError> {
        for segment in self.between(from, to) {
            let end = self.end_in(segment, to)?;
            let mut verifier = Verifier::new(segment).near(from)?;
            let found = verifier.next_batch(from)?.filter(|(position, _)| *position < end);
            let Some((start, first)) = found else { continue };
            // The cut must not depend on the index, or a repair of the archive could not reproduce it.
            let limit = end.min(start + max_bytes as u64);
            let mut cut = start + first.size() as u64;
            while cut < limit
                && let Some(next) = verifier.header_at(cut)?
                && cut + next.size() as u64 <= limit
                && let Some(Item::Batch(..)) = verifier.next()?
            {
                cut = verifier.position();
            }
            return copy(segment, start, (cut - start) as usize);
        }
        Ok(Bytes::new())
    }

    /// Returns the aborted transactions that have records from `from` to `to`.
    ///
    /// # Errors
    /// As [`AbortedSearch::run`].
    pub fn aborted(&self, from: i64, to: i64) -> Result<Vec<AbortedTransaction>, ReadError> {
        Ok(AbortedSearch::new(&self.segments, from, to).run(false)?.unwrap_or_default())
    }

    fn between(&self, from: i64, to: i64) -> impl Iterator<Item = &Arc<Segment>> {
        let segments = segments_from(&self.segments, from).iter();
        segments.take_while(move |segment| segment.base_offset() < to)
    }

    /// Returns the position in `segment` at which the batches before `offset` end.
    fn end_in(&self, segment: &Segment, offset: i64) -> Result<u64, ReadError> {
        let is_last =
            segments_from(&self.segments, offset)[0].base_offset() == segment.base_offset();
        if is_last { Ok(position_of(segment, offset)?) } else { Ok(segment.len()) }
    }
}

/// Returns the segment that has `offset`, or else the first, and all later ones.
pub(super) fn segments_from(segments: &[Arc<Segment>], offset: i64) -> &[Arc<Segment>] {
    &segments[segments.partition_point(|it| it.base_offset() <= offset).saturating_sub(1)..]
}
