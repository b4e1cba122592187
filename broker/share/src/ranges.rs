//! [`RangeMap`]: values for ranges of offsets.

use std::collections::BTreeMap;
use std::ops::Range;

/// Disjoint ranges with a value each. Adjacent ranges with equal values are merged.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RangeMap<T> {
    /// Each range's start and value, by its exclusive end.
    by_end: BTreeMap<i64, (i64, T)>,
}

impl<T> Default for RangeMap<T> {
    fn default() -> Self {
        Self { by_end: BTreeMap::new() }
    }
}

impl<T: Clone + PartialEq> RangeMap<T> {
    pub(crate) fn len(&self) -> usize {
        self.by_end.len()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (Range<i64>, &T)> {
        self.by_end.iter().map(|(end, (start, value))| (*start..*end, value))
    }

    /// Returns the parts of the ranges that lie in `bounds`.
    pub(crate) fn within(&self, bounds: Range<i64>) -> impl Iterator<Item = (Range<i64>, &T)> {
        self.by_end
            .range(bounds.start.saturating_add(1)..)
            .map(move |(end, (start, value))| {
                (bounds.start.max(*start)..bounds.end.min(*end), value)
            })
            .take_while(|(range, _)| !range.is_empty())
    }

    /// Sets the value of all offsets in `range`.
    pub(crate) fn insert(&mut self, mut range: Range<i64>, value: T) {
        if range.is_empty() {
            return;
        }
        self.remove(range.clone());
        if let Some(&(start, _)) = self.by_end.get(&range.start).filter(|left| left.1 == value) {
            self.by_end.remove(&range.start);
            range.start = start;
        }
        match self.by_end.range_mut(range.end..).next() {
            Some((_, (start, right))) if *start == range.end && *right == value => {
                *start = range.start;
            }
            _ => drop(self.by_end.insert(range.end, (range.start, value))),
        }
    }

    pub(crate) fn remove_before(&mut self, offset: i64) {
        self.remove(i64::MIN..offset);
    }

    fn remove(&mut self, range: Range<i64>) {
        while let Some((&end, (start, value))) = self.by_end.range_mut(range.start + 1..).next()
            && *start < range.end
        {
            let left = (*start < range.start).then(|| (range.start, (*start, value.clone())));
            if end > range.end {
                *start = range.end;
            } else {
                self.by_end.remove(&end);
            }
            self.by_end.extend(left);
        }
    }
}

pub(crate) fn len(range: &Range<i64>) -> i64 {
    range.end - range.start
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn matches_a_map_of_single_offsets() {
        let mut rng = fastrand::Rng::with_seed(1);
        let mut map = RangeMap::default();
        let mut model = BTreeMap::new();
        for _ in 0..5_000 {
            let start = rng.i64(0..40);
            let range = start..start + rng.i64(0..8);
            let found = map
                .within(range.clone())
                .flat_map(|(part, value)| part.map(move |at| (at, *value)));
            assert!(found.eq(model.range(range.clone()).map(|(at, value)| (*at, *value))));
            if rng.u8(..20) == 0 {
                map.remove_before(start);
                model = model.split_off(&start);
            } else {
                let value = rng.u8(..3);
                map.insert(range.clone(), value);
                model.extend(range.map(|at| (at, value)));
            }
            let runs = model.iter().filter(|(at, value)| model.get(&(**at - 1)) != Some(value));
            assert_eq!(map.len(), runs.count());
        }
    }
}
