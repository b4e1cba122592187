//! State with one value per key.

use std::collections::VecDeque;
use std::ops::Bound;

use bytes::Bytes;
use sql_types::Result;

use super::cache::Cache;
use super::keyspace::Keyspace;
use super::{Direction, Key, Slot, State, Storage, StoreId, Usage, Value};

/// The number of entries that a cursor reads from storage at a time.
const PAGE_ENTRIES: usize = 256;

/// A map from keys to values that are updated in place.
///
/// A changed value stays in memory until the operator's next flush has finished. It can therefore
/// have fields that are not encoded, such as the result before the change.
#[derive(Debug)]
pub(crate) struct Table<V> {
    keyspace: Keyspace,
    cache: Cache<V>,
    /// The number of changed slots that [`Table::next_changed`] has returned.
    reported: usize,
}

/// A position in a range of a [`Table`]. It is valid until the operator's flush has finished.
#[derive(Debug)]
pub(crate) struct Cursor {
    /// The keys that were cached at the start, in descending order.
    cached: Vec<Key>,
    page: VecDeque<(Bytes, Bytes)>,
    /// The start of the next page, if there may be one.
    next_page: Option<Bound<Key>>,
    end: Key,
}

impl<V: Value> Table<V> {
    pub(crate) fn new(store: StoreId, tag: u8) -> Self {
        Self { keyspace: Keyspace::new(store, tag), cache: Cache::default(), reported: 0 }
    }

    /// Returns the slot of a key, which has the default value if the key is absent.
    #[inline]
    pub(crate) fn slot(&mut self, key: &[u8], storage: &mut dyn Storage) -> Result<Slot> {
        match self.cache.find(key) {
            Some(slot) => Ok(slot),
            None => self.load(key, storage),
        }
    }

    fn load(&mut self, key: &[u8], storage: &mut dyn Storage) -> Result<Slot> {
        if self.cache.may_be_stored(key, &self.keyspace, storage)?
            && let Some(value) = self.keyspace.get(&[], key, storage)?
        {
            return Ok(self.insert_stored(key, value));
        }
        Ok(self.cache.insert(key, V::default(), false))
    }

    fn insert_stored(&mut self, key: &[u8], value: V) -> Slot {
        let heap_size = value.heap_size();
        let slot = self.cache.insert(key, value, true);
        self.cache.set_heap_size(slot, heap_size);
        slot
    }

    pub(crate) fn key(&self, slot: Slot) -> &[u8] {
        &self.cache.get(slot).key
    }

    #[inline]
    pub(crate) fn get(&self, slot: Slot) -> &V {
        &self.cache.get(slot).value
    }

    /// Returns a value and marks it as changed. To delete the key, leave the value empty.
    #[inline]
    pub(crate) fn get_mut(&mut self, slot: Slot) -> &mut V {
        self.cache.mark_dirty(slot);
        &mut self.cache.get_mut(slot).value
    }

    /// Replaces a value, and invalidates its slot. Unless the value has other changes, it is
    /// written immediately, so that a flush can replace more values than fit in memory.
    pub(crate) fn replace(
        &mut self,
        slot: Slot,
        value: V,
        storage: &mut dyn Storage,
    ) -> Result<()> {
        self.cache.get_mut(slot).value = value;
        if self.cache.is_dirty(slot) { Ok(()) } else { self.write(slot, storage) }
    }

    /// Deletes a key, as [`Self::replace`] does.
    pub(crate) fn remove(&mut self, key: &[u8], storage: &mut dyn Storage) -> Result<()> {
        let slot = self.slot(key, storage)?;
        self.replace(slot, V::default(), storage)
    }

    /// Stores the value of a slot that is not marked as changed, and frees the slot if it is empty.
    fn write(&mut self, slot: Slot, storage: &mut dyn Storage) -> Result<()> {
        let cached = self.cache.get_mut(slot);
        let is_empty = cached.value.is_empty();
        if cached.is_stored || !is_empty {
            self.keyspace.write(&[], &cached.key, &cached.value, storage)?;
        }
        cached.is_stored = !is_empty;
        if is_empty {
            self.cache.remove(slot);
        } else {
            let heap_size = cached.value.heap_size();
            self.cache.set_heap_size(slot, heap_size);
        }
        Ok(())
    }

    /// Returns each slot that has changed since the last flush, once.
    pub(crate) fn next_changed(&mut self) -> Option<Slot> {
        let slot = *self.cache.dirty().get(self.reported)?;
        self.reported += 1;
        Some(slot)
    }

    /// Starts to read the keys in `start..end`, in ascending order. It misses keys that are added
    /// later.
    ///
    /// This examines every cached key, so call it only when something is due. A `start` after the
    /// deleted keys saves storage from skipping their tombstones.
    pub(crate) fn cursor(
        &mut self,
        start: &[u8],
        end: &[u8],
        storage: &mut dyn Storage,
    ) -> Result<Cursor> {
        let keys = self.cache.iter().map(|cached| &cached.key);
        let mut cached: Vec<Key> =
            keys.filter(|key| (start..end).contains(&&key[..])).cloned().collect();
        cached.sort_unstable_by(|left, right| right.cmp(left));
        let reads_storage = self.cache.may_be_stored(start, &self.keyspace, storage)?;
        let next_page = reads_storage.then(|| Bound::Included(start.into()));
        Ok(Cursor { cached, page: VecDeque::new(), next_page, end: end.into() })
    }

    /// Returns the slot of the cursor's next value that is not empty.
    pub(crate) fn next(
        &mut self,
        cursor: &mut Cursor,
        storage: &mut dyn Storage,
    ) -> Result<Option<Slot>> {
        loop {
            cursor.fill_page(&self.keyspace, storage)?;
            let cached = cursor.cached.last();
            let is_next =
                |(key, _): &mut (Bytes, Bytes)| cached.is_none_or(|cached| key[..] <= cached[..]);
            let slot = if let Some((key, value)) = cursor.page.pop_front_if(is_next) {
                cursor.cached.pop_if(|cached| cached[..] == key[..]);
                match self.cache.find(&key) {
                    Some(slot) => slot,
                    None => self.insert_stored(&key, V::decode(&mut &value[..])?),
                }
            } else if let Some(key) = cursor.cached.pop() {
                self.slot(&key, storage)?
            } else {
                return Ok(None);
            };
            if !self.get(slot).is_empty() {
                return Ok(Some(slot));
            }
        }
    }
}

impl Cursor {
    fn fill_page(&mut self, keyspace: &Keyspace, storage: &mut dyn Storage) -> Result<()> {
        if self.page.is_empty()
            && let Some(start) = self.next_page.take()
        {
            let bounds = (start.as_ref().map(|key| &key[..]), Bound::Excluded(&self.end[..]));
            let page = keyspace.scan(&[], bounds, Direction::Ascending, PAGE_ENTRIES, storage)?;
            let last = page.get(PAGE_ENTRIES - 1);
            self.next_page = last.map(|(key, _)| Bound::Excluded(key[..].into()));
            self.page = page.into();
        }
        Ok(())
    }
}

impl<V: Value> State for Table<V> {
    fn usage(&self) -> Usage {
        self.cache.usage()
    }

    fn write_back(&mut self, storage: &mut dyn Storage) -> Result<()> {
        self.reported = 0;
        for slot in self.cache.take_dirty() {
            self.write(slot, storage)?;
        }
        Ok(())
    }

    fn evict(&mut self, max_bytes: usize, _storage: &mut dyn Storage) -> Result<()> {
        self.cache.evict(max_bytes);
        Ok(())
    }
}
