//! The rows of one store that have changed since the last commit.

use super::HashMap;
use crate::store::KeyRange;
use bytes::Bytes;
use std::collections::BTreeSet;

/// A value or a removal, and its timestamp (ms).
pub(super) type Change = (Option<Bytes>, i64);

#[derive(Debug, Default)]
pub(super) struct Uncommitted {
    rows: HashMap<Bytes, Change>,
    /// The keys of all rows, from the first range scan until the next commit.
    ordered: Option<BTreeSet<Bytes>>,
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
            ordered.insert(key.clone());
        }
        self.rows.insert(key, change);
        true
    }

    /// The first `limit` changes of a range that is not empty.
    pub(super) fn range(&mut self, range: &KeyRange, limit: usize) -> Vec<(Bytes, Change)> {
        let ordered = self.ordered.get_or_insert_with(|| self.rows.keys().cloned().collect());
        let mut found = Vec::new();
        range.visit(ordered.range::<[u8], _>(range.bounds()), limit, |key| {
            found.extend(self.rows.get(key).map(|change| (key.clone(), change.clone())));
        });
        found
    }

    /// In the order of their keys, if that is known.
    pub(super) fn iter(&self) -> Box<dyn Iterator<Item = (&Bytes, &Change)> + '_> {
        match &self.ordered {
            Some(keys) => Box::new(keys.iter().filter_map(|key| self.rows.get_key_value(key))),
            None => Box::new(self.rows.iter()),
        }
    }

    /// Removes all changes, and returns them in the order of their keys, in which an engine takes them fastest.
    pub(super) fn take(&mut self) -> Vec<(Bytes, Change)> {
        if let Some(ordered) = self.ordered.take() {
            return ordered.iter().filter_map(|key| self.rows.remove_entry(key)).collect();
        }
        let mut rows: Vec<_> = self.rows.drain().collect();
        rows.sort_unstable_by(|a, b| a.0.cmp(&b.0));
        rows
    }
}
