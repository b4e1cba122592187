//! A hash map with stable slots, a list of changes, and eviction by the CLOCK algorithm.

use std::hash::BuildHasher;
use std::mem;

use hashbrown::HashTable;
use sql_types::Result;

use super::keyspace::Keyspace;
use super::{ALL, Direction, Key, Storage, Usage};

/// Eviction waits until this fraction of the cache is evictable, so that sweeps are amortized.
const MIN_CLEAN_FRACTION: usize = 8;

/// The place of a cached key. It is valid until the operator's current call returns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Slot(usize);

#[derive(Debug, Default)]
pub(super) struct Cached<T> {
    pub key: Key,
    pub value: T,
    /// Whether storage may have anything under the key.
    pub is_stored: bool,
    /// The memory that is accounted for the slot, which is 0 if it is free.
    bytes: usize,
    is_dirty: bool,
    was_used: bool,
}

#[derive(Debug, Default)]
pub(super) struct Cache<T> {
    index: HashTable<Slot>,
    hasher: foldhash::fast::RandomState,
    slots: Vec<Cached<T>>,
    free: Vec<Slot>,
    /// The changed slots, in the order of their first change. They are not evicted.
    dirty: Vec<Slot>,
    /// The next slot that eviction examines.
    hand: usize,
    usage: Usage,
    uncached: Uncached,
}

/// The keys that storage may have although the cache lacks them.
///
/// A state that started empty and fits in memory never reads storage. Neither does a new key that is
/// greater than the old ones, as keys that start with a time or a sequence number are.
#[derive(Debug, Default)]
enum Uncached {
    #[default]
    Unknown,
    None,
    UpTo(Key),
}

impl<T: Default> Cache<T> {
    const SLOT_BYTES: usize = size_of::<Cached<T>>() + 2 * size_of::<Slot>();

    pub(super) fn usage(&self) -> Usage {
        self.usage
    }

    #[inline]
    pub(super) fn find(&mut self, key: &[u8]) -> Option<Slot> {
        let hash = self.hasher.hash_one(key);
        let slot = *self.index.find(hash, |slot| *self.slots[slot.0].key == *key)?;
        self.slots[slot.0].was_used = true;
        Some(slot)
    }

    /// Returns whether storage may have an uncached key that is not less than `key`.
    pub(super) fn may_be_stored(
        &mut self,
        key: &[u8],
        keyspace: &Keyspace,
        storage: &mut dyn Storage,
    ) -> Result<bool> {
        if matches!(self.uncached, Uncached::Unknown) {
            let last = keyspace.scan(&[], ALL, Direction::Descending, 1, storage)?.pop();
            self.uncached = last.map_or(Uncached::None, |(key, _)| Uncached::UpTo(key[..].into()));
        }
        Ok(matches!(&self.uncached, Uncached::UpTo(last) if *key <= **last))
    }

    /// Adds a key that is not cached.
    pub(super) fn insert(&mut self, key: &[u8], value: T, is_stored: bool) -> Slot {
        let cached = Cached { key: key.into(), value, is_stored, ..Cached::default() };
        let slot = self.free.pop().unwrap_or(Slot(self.slots.len()));
        match self.slots.get_mut(slot.0) {
            Some(free) => *free = cached,
            None => self.slots.push(cached),
        }
        let rehash = |slot: &Slot| self.hasher.hash_one(&*self.slots[slot.0].key);
        self.index.insert_unique(self.hasher.hash_one(key), slot, rehash);
        self.set_heap_size(slot, 0);
        slot
    }

    #[inline]
    pub(super) fn get(&self, slot: Slot) -> &Cached<T> {
        &self.slots[slot.0]
    }

    /// Returns a slot without marking it as changed.
    #[inline]
    pub(super) fn get_mut(&mut self, slot: Slot) -> &mut Cached<T> {
        &mut self.slots[slot.0]
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Cached<T>> {
        self.slots.iter().filter(|cached| cached.bytes > 0)
    }

    /// Records the memory that a slot's value owns.
    pub(super) fn set_heap_size(&mut self, slot: Slot, heap_size: usize) {
        let cached = &mut self.slots[slot.0];
        let bytes = Self::SLOT_BYTES + cached.key.heap_size() + heap_size;
        let previous = mem::replace(&mut cached.bytes, bytes);
        self.usage.bytes = self.usage.bytes + bytes - previous;
        if cached.is_dirty {
            self.usage.dirty_bytes = self.usage.dirty_bytes + bytes - previous;
        }
    }

    #[inline]
    pub(super) fn mark_dirty(&mut self, slot: Slot) {
        let cached = &mut self.slots[slot.0];
        if !cached.is_dirty {
            cached.is_dirty = true;
            self.usage.dirty_bytes += cached.bytes;
            self.dirty.push(slot);
        }
    }

    pub(super) fn is_dirty(&self, slot: Slot) -> bool {
        self.slots[slot.0].is_dirty
    }

    pub(super) fn dirty(&self) -> &[Slot] {
        &self.dirty
    }

    /// Marks all slots as unchanged, and returns those that had changed.
    pub(super) fn take_dirty(&mut self) -> Vec<Slot> {
        for slot in &self.dirty {
            self.slots[slot.0].is_dirty = false;
        }
        self.usage.dirty_bytes = 0;
        mem::take(&mut self.dirty)
    }

    /// Frees an unchanged slot.
    pub(super) fn remove(&mut self, slot: Slot) {
        let cached = mem::take(&mut self.slots[slot.0]);
        let hash = self.hasher.hash_one(&*cached.key);
        if let Ok(entry) = self.index.find_entry(hash, |other| *other == slot) {
            entry.remove();
        }
        self.free.push(slot);
        self.usage.bytes -= cached.bytes;
        if cached.is_stored {
            self.add_uncached(&cached.key);
        }
    }

    /// Records that storage has a key that the cache lacks.
    pub(super) fn add_uncached(&mut self, key: &[u8]) {
        let is_covered = match &self.uncached {
            Uncached::Unknown => true,
            Uncached::None => false,
            Uncached::UpTo(last) => *key <= **last,
        };
        if !is_covered {
            self.uncached = Uncached::UpTo(key.into());
        }
    }

    /// Frees unchanged slots that have not been used recently.
    pub(super) fn evict(&mut self, max_bytes: usize) {
        let Usage { bytes, dirty_bytes } = self.usage;
        if bytes - dirty_bytes < bytes / MIN_CLEAN_FRACTION {
            return;
        }
        // The first round may only clear the marks.
        for _ in 0..2 * self.slots.len() {
            if self.usage.bytes <= max_bytes.max(dirty_bytes) {
                return;
            }
            self.hand = (self.hand + 1) % self.slots.len();
            let cached = &mut self.slots[self.hand];
            if cached.bytes > 0 && !cached.is_dirty && !mem::take(&mut cached.was_used) {
                self.remove(Slot(self.hand));
            }
        }
    }
}
