//! The rows of one store that have changed since the last commit.

use super::HashMap;
use crate::store::KeyRange;
use bytes::Bytes;
use std::collections::BTreeSet;

/// A value or a removal, and its timestamp (ms).
pub(super) type Change = (Option<Bytes>, i64);

/// Returns a key's leading bytes as an integer, which settles most comparisons.
fn prefix(key: &[u8]) -> u128 {
    if let Some(first) = key.first_chunk() {
        return u128::from_be_bytes(*first);
    }
    let shifts = (0..u128::BITS).step_by(8).rev();
    key.iter().zip(shifts).fold(0, |number, (byte, shift)| number | (u128::from(*byte) << shift))
}

fn with_prefix(key: &Bytes) -> (u128, Bytes) {
    (prefix(key), key.clone())
}

fn sorted<K: AsRef<[u8]>, V>(rows: impl Iterator<Item = (K, V)>) -> impl Iterator<Item = (K, V)> {
    let mut rows: Vec<_> = rows.map(|row| (prefix(row.0.as_ref()), row)).collect();
    rows.sort_unstable_by(|(a, (a_key, _)), (b, (b_key, _))| {
        a.cmp(b).then_with(|| a_key.as_ref().cmp(b_key.as_ref()))
    });
    rows.into_iter().map(|(_, row)| row)
}

#[derive(Debug, Default)]
pub(super) struct Uncommitted {
    rows: HashMap<Bytes, Change>,
    /// Sorted key index, built on the first range scan and dropped on commit.
    ordered: Option<BTreeSet<(u128, Bytes)>>,
}

impl Uncommitted {
    pub(super) fn get(&self, key: &[u8]) -> Option<&Change> {
        self.rows.get(key)
    }

    /// Returns whether the key is new.
    pub(super) fn put(&mut self, key: &[u8], change: Change) -> bool {
        if let Some(known) = self.rows.get_mut(key) {
            *known = change;
            return false;
        }
        // A copy: the key may be a view that keeps a whole fetch alive.
        let key = Bytes::copy_from_slice(key);
        if let Some(ordered) = &mut self.ordered {
            ordered.insert(with_prefix(&key));
        }
        self.rows.insert(key, change);
        true
    }

    /// The first `limit` changes of a range that is not empty.
    pub(super) fn range(&mut self, range: &KeyRange, limit: usize) -> Vec<(Bytes, Change)> {
        let ordered =
            self.ordered.get_or_insert_with(|| self.rows.keys().map(with_prefix).collect());
        let mut found = Vec::new();
        let bounds = (range.low.as_ref().map(with_prefix), range.high.as_ref().map(with_prefix));
        range.visit(ordered.range(bounds), limit, |(_, key)| {
            found.extend(self.rows.get(key).map(|change| (key.clone(), change.clone())));
        });
        found
    }

    /// Iterates in key order.
    pub(super) fn iter(&self) -> impl Iterator<Item = (&Bytes, &Change)> {
        sorted(self.rows.iter())
    }

    /// Drains the changes in key order, which is fastest for the engine.
    pub(super) fn take(&mut self) -> impl Iterator<Item = (Bytes, Change)> {
        self.ordered = None;
        sorted(self.rows.drain())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_come_in_the_order_of_their_keys_bytes_at_any_length() {
        let (mut random, mut rows) = (fastrand::Rng::with_seed(1), Uncommitted::default());
        let (mut keys, all) = (BTreeSet::new(), KeyRange::new(..));
        for number in 0..500 {
            let mut key = vec![0; random.usize(..20)];
            key.extend((0..random.usize(..3)).map(|_| random.u8(..)));
            assert_eq!(rows.put(&key, (None, 0)), keys.insert(Bytes::from(key)));
            if number % 100 == 99 {
                assert!(rows.range(&all, 500).iter().map(|(key, _)| key).eq(&keys));
            }
        }
        assert!(rows.iter().map(|(key, _)| key).eq(&keys));
        assert!(rows.take().map(|(key, _)| key).eq(keys));
        assert_eq!(rows.range(&all, 500), []);
    }
}
