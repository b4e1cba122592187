//! Stores a value that exceeds the size limit of a record under several keys.
//!
//! The value's own key has its first part, so scans keep their order. The key of each further part
//! consists of [`PART_TAG`], a hash of the value's key, and the part's number. A store in which no
//! value has been split costs no lookups of parts.

use std::collections::BTreeMap;
use std::ops::Range;

use bytes::Bytes;
use sql_types::Result;
use xxhash_rust::xxh3::xxh3_128;

use super::{Direction, Storage, StoreId};

/// No state has this tag. As a key, it marks a store in which a value has been split.
const PART_TAG: u8 = u8::MAX;
const PART_KEY_BYTES: usize = 1 + size_of::<u128>() + size_of::<u64>();

/// Caches whether each store has the mark.
pub(crate) type SplitStores = BTreeMap<StoreId, bool>;

#[derive(Debug)]
pub(crate) struct SplitStorage<'a> {
    inner: &'a mut dyn Storage,
    stores: &'a mut SplitStores,
    /// The limit on the size of a key and its value.
    max_bytes: usize,
}

impl<'a> SplitStorage<'a> {
    pub(crate) fn new(
        inner: &'a mut dyn Storage,
        stores: &'a mut SplitStores,
        max_bytes: usize,
    ) -> Self {
        Self { inner, stores, max_bytes }
    }

    fn may_have_parts(&mut self, store: StoreId) -> Result<bool> {
        if let Some(is_marked) = self.stores.get(&store) {
            return Ok(*is_marked);
        }
        let is_marked = self.inner.get(store, &[PART_TAG])?.is_some();
        self.stores.insert(store, is_marked);
        Ok(is_marked)
    }

    /// Returns the whole value of `key`, which starts with `first`.
    fn complete(&mut self, store: StoreId, key: &[u8], first: Bytes) -> Result<Bytes> {
        if !self.may_have_parts(store)? {
            return Ok(first);
        }
        let mut parts = vec![first];
        for part_key in part_keys(key) {
            let Some(part) = self.inner.get(store, &part_key)? else { break };
            parts.push(part);
        }
        Ok(parts.concat::<u8>().into())
    }

    /// Deletes the further parts of a value, except for the first `kept`.
    fn delete_parts(&mut self, store: StoreId, key: &[u8], kept: usize) -> Result<()> {
        if !self.may_have_parts(store)? {
            return Ok(());
        }
        for part_key in part_keys(key).skip(kept) {
            if self.inner.get(store, &part_key)?.is_none() {
                break;
            }
            self.inner.delete(store, &part_key)?;
        }
        Ok(())
    }
}

impl Storage for SplitStorage<'_> {
    fn get(&mut self, store: StoreId, key: &[u8]) -> Result<Option<Bytes>> {
        let first = self.inner.get(store, key)?;
        first.map(|first| self.complete(store, key, first)).transpose()
    }

    fn scan(
        &mut self,
        store: StoreId,
        range: Range<&[u8]>,
        direction: Direction,
        limit: usize,
    ) -> Result<Vec<(Bytes, Bytes)>> {
        let mut entries = self.inner.scan(store, range, direction, limit)?;
        if self.may_have_parts(store)? {
            for (key, value) in &mut entries {
                *value = self.complete(store, key, value.clone())?;
            }
        }
        Ok(entries)
    }

    fn put(&mut self, store: StoreId, key: &[u8], value: &[u8]) -> Result<()> {
        let first_bytes = self.max_bytes.saturating_sub(key.len()).min(value.len());
        let (first, rest) = value.split_at(first_bytes);
        let parts = rest.chunks(self.max_bytes.saturating_sub(PART_KEY_BYTES).max(1));
        self.delete_parts(store, key, parts.len())?;
        if !rest.is_empty() {
            self.inner.put(store, &[PART_TAG], &[PART_TAG])?;
            self.stores.insert(store, true);
            for (part_key, part) in part_keys(key).zip(parts) {
                self.inner.put(store, &part_key, part)?;
            }
        }
        self.inner.put(store, key, first)
    }

    fn delete(&mut self, store: StoreId, key: &[u8]) -> Result<()> {
        self.delete_parts(store, key, 0)?;
        self.inner.delete(store, key)
    }
}

/// Returns the keys that the further parts of a value would have.
fn part_keys(key: &[u8]) -> impl Iterator<Item = Vec<u8>> {
    let hash = xxh3_128(key).to_be_bytes();
    (0..u64::MAX)
        .map(move |number| [&[PART_TAG][..], &hash[..], &number.to_be_bytes()[..]].concat())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::MemoryStorage;

    const STORE: StoreId = StoreId(0);
    const MAX_BYTES: usize = 100;

    #[test]
    fn value_of_any_size_is_stored_within_the_limit_and_leaves_no_parts() {
        let mut inner = MemoryStorage::default();
        for length in [0, 99, 100, 1000, 174, 175, 5, 500] {
            let value: Bytes = (0..=u8::MAX).cycle().take(length).collect();
            let mut stores = SplitStores::new();
            SplitStorage::new(&mut inner, &mut stores, MAX_BYTES).put(STORE, &[1], &value).unwrap();
            let all = &[0][..]..&[u8::MAX; 32][..];
            for (key, part) in inner.scan(STORE, all, Direction::Ascending, usize::MAX).unwrap() {
                assert!(key.len() + part.len() <= MAX_BYTES);
            }

            // An edit can change the limit.
            stores.clear();
            let mut restarted = SplitStorage::new(&mut inner, &mut stores, 2 * MAX_BYTES);
            assert_eq!(restarted.get(STORE, &[1]).unwrap().as_ref(), Some(&value));
            let states = &[0][..]..&[PART_TAG][..];
            let entries = restarted.scan(STORE, states, Direction::Descending, 9).unwrap();
            assert_eq!(entries, [(Bytes::from_static(&[1]), value)]);
        }
        let mut stores = SplitStores::new();
        SplitStorage::new(&mut inner, &mut stores, MAX_BYTES).delete(STORE, &[1]).unwrap();
        assert_eq!(inner.count(STORE), 1, "only the mark is left");
    }
}
