//! Sets of integers or times.

use std::ops::RangeInclusive;

use sql_expr::Comparison;
use sql_types::Datum;

use super::condition::Domain;

/// Disjoint ranges in ascending order, each as its first and its last value. None is empty.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Ranges(Vec<(i64, i64)>);

impl Ranges {
    #[inline]
    pub(super) fn contains(&self, value: i64) -> bool {
        let index = self.0.partition_point(|(_, last)| *last < value);
        self.0.get(index).is_some_and(|(first, _)| *first <= value)
    }

    /// Returns the smallest range that has all values, unless there are none.
    pub(super) fn hull(&self) -> Option<RangeInclusive<i64>> {
        Some(self.0.first()?.0..=self.0.last()?.1)
    }
}

impl Domain for Ranges {
    fn compared(comparison: Comparison, value: Datum) -> Option<Self> {
        let value = match value {
            Datum::TimestampTz(time) => time.0,
            Datum::Int2(_) | Datum::Int4(_) | Datum::Int8(_) => value.as_integer().ok()?,
            _ => return None,
        };
        let below = value.checked_sub(1).map(|last| (i64::MIN, last));
        let above = value.checked_add(1).map(|first| (first, i64::MAX));
        Some(Self(match comparison {
            Comparison::Eq => vec![(value, value)],
            Comparison::Ne => below.into_iter().chain(above).collect(),
            Comparison::Lt => Vec::from_iter(below),
            Comparison::Le => vec![(i64::MIN, value)],
            Comparison::Gt => Vec::from_iter(above),
            Comparison::Ge => vec![(value, i64::MAX)],
        }))
    }

    fn union(sets: Vec<Self>) -> Self {
        let mut ranges: Vec<_> = sets.into_iter().flat_map(|set| set.0).collect();
        ranges.sort_unstable();
        ranges.dedup_by(|(first, last), (_, previous_last)| {
            let overlaps = first <= previous_last;
            if overlaps {
                *previous_last = (*previous_last).max(*last);
            }
            overlaps
        });
        Self(ranges)
    }

    fn intersection(self, other: Self) -> Self {
        let mut common = Vec::new();
        for (first, last) in self.0 {
            let start = other.0.partition_point(|range| range.1 < first);
            let overlapping = other.0[start..].iter().take_while(|range| range.0 <= last);
            common.extend(overlapping.map(|range| (range.0.max(first), range.1.min(last))));
        }
        Self(common)
    }
}
