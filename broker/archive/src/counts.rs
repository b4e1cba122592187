//! Finds the restore points that may have lost an object, without reading thousands of them.
//!
//! The collector deletes no object whose number is above that of the oldest retained point. While the
//! count of the objects with such a number stays the same, none of them has disappeared.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use crate::key::{DATA, POINTS};
use crate::{ArchiveError, Bucket, Key, Point};

/// The number of objects that were written for each committed point, including the point itself.
#[derive(Debug, Default)]
pub struct ObjectCounts(BTreeMap<u64, usize>);

impl ObjectCounts {
    /// Lists the store and replaces the counts. Returns the points from the first one that is new or
    /// whose count has changed, and at least `newest`.
    ///
    /// # Errors
    /// If the store fails. The counts are then unchanged.
    pub async fn update(
        &mut self,
        bucket: &Bucket,
        newest: &Point,
    ) -> Result<RangeInclusive<u64>, ArchiveError> {
        let points = newest.oldest.sequence + 1..=newest.id.sequence;
        let mut counts: BTreeMap<u64, usize> = points.map(|sequence| (sequence, 0)).collect();
        for directory in [DATA, POINTS] {
            let sequences = bucket.list_as(directory, Key::sequence).await?;
            for sequence in sequences.into_iter().flatten() {
                counts.entry(sequence).and_modify(|count| *count += 1);
            }
        }
        let changed = counts.iter().find(|(sequence, count)| self.0.get(sequence) != Some(count));
        let first = changed.map_or(newest.id.sequence, |(sequence, _)| *sequence);
        self.0 = counts;
        Ok(first..=newest.id.sequence)
    }
}
