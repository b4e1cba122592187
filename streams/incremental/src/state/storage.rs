//! The ordered byte stores that the runtime provides.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::ops::{Bound, Range};

use bytes::Bytes;
use sql_types::Result;

/// An index into [`Dataflow::stores`](crate::Dataflow::stores).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct StoreId(pub usize);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Direction {
    Ascending,
    Descending,
}

/// The stores of one task. Reads see all earlier writes, including uncommitted ones.
///
/// The caller caches what it reads, so an implementation needs no cache. Keys are not empty and are
/// shorter than 50 KiB. Values can be empty. Every error is fatal to the instance.
pub trait Storage: Debug {
    fn get(&mut self, store: StoreId, key: &[u8]) -> Result<Option<Bytes>>;

    /// Returns the first `limit` keys and values of a range that is not empty. It returns fewer only
    /// if there are no more.
    fn scan(
        &mut self,
        store: StoreId,
        range: Range<&[u8]>,
        direction: Direction,
        limit: usize,
    ) -> Result<Vec<(Bytes, Bytes)>>;

    fn put(&mut self, store: StoreId, key: &[u8], value: &[u8]) -> Result<()>;

    fn delete(&mut self, store: StoreId, key: &[u8]) -> Result<()>;
}

/// Storage in memory. A clone is a snapshot.
#[derive(Clone, Debug, Default)]
pub struct MemoryStorage {
    stores: BTreeMap<StoreId, BTreeMap<Bytes, Bytes>>,
}

impl MemoryStorage {
    /// Returns the number of keys in a store.
    pub fn count(&self, store: StoreId) -> usize {
        self.stores.get(&store).map_or(0, BTreeMap::len)
    }
}

impl Storage for MemoryStorage {
    fn get(&mut self, store: StoreId, key: &[u8]) -> Result<Option<Bytes>> {
        Ok(self.stores.get(&store).and_then(|entries| entries.get(key)).cloned())
    }

    fn scan(
        &mut self,
        store: StoreId,
        range: Range<&[u8]>,
        direction: Direction,
        limit: usize,
    ) -> Result<Vec<(Bytes, Bytes)>> {
        let Some(entries) = self.stores.get(&store) else { return Ok(Vec::new()) };
        let bounds = (Bound::Included(range.start), Bound::Excluded(range.end));
        let found = entries.range::<[u8], _>(bounds);
        let found = found.map(|(key, value)| (key.clone(), value.clone()));
        Ok(match direction {
            Direction::Ascending => found.take(limit).collect(),
            Direction::Descending => found.rev().take(limit).collect(),
        })
    }

    fn put(&mut self, store: StoreId, key: &[u8], value: &[u8]) -> Result<()> {
        let entries = self.stores.entry(store).or_default();
        entries.insert(Bytes::copy_from_slice(key), Bytes::copy_from_slice(value));
        Ok(())
    }

    fn delete(&mut self, store: StoreId, key: &[u8]) -> Result<()> {
        self.stores.entry(store).or_default().remove(key);
        Ok(())
    }
}
