//! The part of a store that belongs to one typed state.

use std::ops::Bound;

use bytes::Bytes;
use sql_types::Result;

use super::{Direction, Storage, StoreId, Value};

/// The bounds of a scan.
pub(crate) type Bounds<'a> = (Bound<&'a [u8]>, Bound<&'a [u8]>);

/// Reads and writes the keys that consist of a tag, a group and the rest. The group can be empty.
#[derive(Debug)]
pub(super) struct Keyspace {
    store: StoreId,
    tag: u8,
    key: Vec<u8>,
    value: Vec<u8>,
}

impl Keyspace {
    /// `tag` must be below 255, so that every range has an end.
    pub(super) fn new(store: StoreId, tag: u8) -> Self {
        Self { store, tag, key: Vec::new(), value: Vec::new() }
    }

    fn set_key(&mut self, group: &[u8], key: &[u8]) {
        self.key.clear();
        self.key.push(self.tag);
        self.key.extend_from_slice(group);
        self.key.extend_from_slice(key);
    }

    pub(super) fn get<V: Value>(
        &mut self,
        group: &[u8],
        key: &[u8],
        storage: &mut dyn Storage,
    ) -> Result<Option<V>> {
        self.set_key(group, key);
        storage.get(self.store, &self.key)?.map(|bytes| V::decode(&mut &bytes[..])).transpose()
    }

    /// Stores a value, or deletes the key if the value is empty.
    pub(super) fn write(
        &mut self,
        group: &[u8],
        key: &[u8],
        value: &impl Value,
        storage: &mut dyn Storage,
    ) -> Result<()> {
        if value.is_empty() {
            return self.delete(group, key, storage);
        }
        self.set_key(group, key);
        self.value.clear();
        value.encode(&mut self.value);
        storage.put(self.store, &self.key, &self.value)
    }

    pub(super) fn write_bytes(
        &mut self,
        group: &[u8],
        key: &[u8],
        value: &[u8],
        storage: &mut dyn Storage,
    ) -> Result<()> {
        self.set_key(group, key);
        storage.put(self.store, &self.key, value)
    }

    pub(super) fn delete(
        &mut self,
        group: &[u8],
        key: &[u8],
        storage: &mut dyn Storage,
    ) -> Result<()> {
        self.set_key(group, key);
        storage.delete(self.store, &self.key)
    }

    /// Returns the first `limit` entries of a group within `bounds`, without the tag and the group.
    pub(super) fn scan(
        &self,
        group: &[u8],
        bounds: Bounds<'_>,
        direction: Direction,
        limit: usize,
        storage: &mut dyn Storage,
    ) -> Result<Vec<(Bytes, Bytes)>> {
        let prefix = [&[self.tag], group].concat();
        let at = |key: &[u8]| [&prefix[..], key].concat();
        let after = |key: &[u8]| [&prefix[..], key, &[0]].concat();
        let start = match bounds.0 {
            Bound::Included(key) => at(key),
            Bound::Excluded(key) => after(key),
            Bound::Unbounded => prefix.clone(),
        };
        let end = match bounds.1 {
            Bound::Included(key) => after(key),
            Bound::Excluded(key) => at(key),
            Bound::Unbounded => prefix_end(prefix.clone()),
        };
        if start >= end {
            return Ok(Vec::new());
        }
        let mut entries = storage.scan(self.store, &start[..]..&end[..], direction, limit)?;
        for (key, _) in &mut entries {
            *key = key.slice(prefix.len()..);
        }
        Ok(entries)
    }
}

/// Returns the first key after all that start with `prefix`.
fn prefix_end(mut prefix: Vec<u8>) -> Vec<u8> {
    while prefix.pop_if(|last| *last == u8::MAX).is_some() {}
    if let Some(last) = prefix.last_mut() {
        *last += 1;
    }
    prefix
}
