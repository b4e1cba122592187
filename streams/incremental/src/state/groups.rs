//! State with an ordered map per key.
//!
//! The cache holds the first entries of a group, which are all of them unless the group is large.
//! Later entries are read and written directly in storage.

use std::mem;
use std::ops::{Bound, ControlFlow, RangeBounds};

use sql_types::{Datum, Result};

use super::cache::Cache;
use super::keyspace::{Bounds, Keyspace};
use super::{Counted, Direction, Key, Slot, State, Storage, StoreId, Usage, Value};
use crate::encoding;

/// The limit of a group's cached entries, which an insertion has to shift.
const MAX_CACHED_ENTRIES: usize = 1024;
/// The number of entries that a group keeps when it exceeds the limit, or loads for a long scan.
const KEPT_ENTRIES: usize = MAX_CACHED_ENTRIES * 3 / 4;
/// The number of entries in the first read from storage. Most scans stop early.
const FIRST_PAGE_ENTRIES: usize = 32;
const MAX_PAGE_ENTRIES: usize = 512;

/// The bounds of a whole group.
pub(crate) const ALL: Bounds<'static> = (Bound::Unbounded, Bound::Unbounded);

/// Receives the entries of a scan, and decides whether it continues.
type Visit<'a, V> = dyn FnMut(&mut Entry<V>) -> Result<ControlFlow<()>> + 'a;

/// A map from groups to ordered maps. No group's key may be a prefix of another's.
#[derive(Debug)]
pub(crate) struct Groups<V> {
    keyspace: Keyspace,
    cache: Cache<Group<V>>,
    /// The size of the changes since the last write-back.
    dirty_bytes: usize,
}

#[derive(Debug, Default)]
struct Group<V> {
    /// All entries before `end`, in order. None is empty.
    entries: Vec<Entry<V>>,
    /// The first key that is not cached, or `None` if the whole group is.
    end: Option<Key>,
    /// The keys before `end` that have yet to be deleted from storage.
    deleted: Vec<Key>,
    /// The sum of the entries' `bytes`.
    bytes: usize,
}

#[derive(Debug)]
pub(crate) struct Entry<V> {
    key: Key,
    value: V,
    /// The memory that is accounted for the entry.
    bytes: u32,
    is_stored: bool,
    is_dirty: bool,
    /// Whether the current visit has changed the value.
    is_touched: bool,
}

impl<V: Value> Entry<V> {
    fn new(key: &[u8], value: V, is_stored: bool) -> Self {
        Self { key: key.into(), value, bytes: 0, is_stored, is_dirty: false, is_touched: false }
    }

    #[inline]
    pub(crate) fn key(&self) -> &[u8] {
        &self.key
    }

    #[inline]
    pub(crate) fn value(&self) -> &V {
        &self.value
    }

    /// Returns the value and marks it as changed. To delete the entry, leave the value empty.
    pub(crate) fn value_mut(&mut self) -> &mut V {
        self.is_touched = true;
        &mut self.value
    }

    fn measure(&mut self) -> usize {
        let bytes = size_of::<Self>() + self.key.heap_size() + self.value.heap_size();
        self.bytes = u32::try_from(bytes).unwrap_or(u32::MAX);
        self.bytes as usize
    }
}

impl<V: Value> Groups<V> {
    pub(crate) fn new(store: StoreId, tag: u8) -> Self {
        Self { keyspace: Keyspace::new(store, tag), cache: Cache::default(), dirty_bytes: 0 }
    }

    /// Returns the slot of a group, which may have no entries.
    #[inline]
    pub(crate) fn slot(&mut self, group: &[u8], storage: &mut dyn Storage) -> Result<Slot> {
        if let Some(slot) = self.cache.find(group) {
            return Ok(slot);
        }
        let is_stored = self.cache.may_be_stored(group, &self.keyspace, storage)?;
        let end = is_stored.then(Key::default);
        let slot = self.cache.insert(group, Group { end, ..Group::default() }, is_stored);
        self.load(slot, FIRST_PAGE_ENTRIES, storage)?;
        Ok(slot)
    }

    /// Changes the value of a key, which is the default if the key is absent. An empty value
    /// deletes the entry.
    pub(crate) fn update<R>(
        &mut self,
        slot: Slot,
        key: &[u8],
        storage: &mut dyn Storage,
        change: impl FnOnce(&mut V) -> R,
    ) -> Result<R> {
        let cached = self.cache.get_mut(slot);
        let group = &mut cached.value;
        if group.end.as_deref().is_some_and(|end| key >= end) {
            let stored = self.keyspace.get(&cached.key, key, storage)?;
            let is_stored = stored.is_some();
            let mut value: V = stored.unwrap_or_default();
            let result = change(&mut value);
            if is_stored || !value.is_empty() {
                self.keyspace.write(&cached.key, key, &value, storage)?;
            }
            return Ok(result);
        }
        let index = group.entries.binary_search_by(|entry| entry.key().cmp(key));
        let index = index.unwrap_or_else(|index| {
            // Many groups have one entry, and a vector would reserve four.
            if group.entries.is_empty() {
                group.entries.reserve_exact(1);
            }
            group.entries.insert(index, Entry::new(key, V::default(), false));
            index
        });
        let result = change(&mut group.entries[index].value);
        let is_too_large = group.entries.len() > MAX_CACHED_ENTRIES;
        self.record_change(slot, index);
        if is_too_large {
            self.truncate(slot, storage)?;
        }
        Ok(result)
    }

    /// Sets the value of a key, without loading its group.
    pub(crate) fn insert(
        &mut self,
        group: &[u8],
        key: &[u8],
        value: V,
        storage: &mut dyn Storage,
    ) -> Result<()> {
        if let Some(slot) = self.cache.find(group) {
            return self.update(slot, key, storage, |stored| *stored = value);
        }
        self.cache.add_uncached(group);
        self.keyspace.write(group, key, &value, storage)
    }

    /// Visits a group's entries within `bounds`, and returns `Break` if `visit` did.
    ///
    /// To continue a scan in a later call, exclude the last visited key from `bounds`.
    pub(crate) fn scan(
        &mut self,
        slot: Slot,
        bounds: Bounds<'_>,
        direction: Direction,
        storage: &mut dyn Storage,
        visit: &mut Visit<'_, V>,
    ) -> Result<ControlFlow<()>> {
        let Some(end) = self.cache.get(slot).value.end.clone() else {
            return self.scan_cached(slot, bounds, direction, visit);
        };
        let starts_in_cache = match bounds.0 {
            Bound::Included(start) | Bound::Excluded(start) => *start < *end,
            Bound::Unbounded => true,
        };
        let rest = if starts_in_cache { (Bound::Included(&end[..]), bounds.1) } else { bounds };
        if direction == Direction::Descending {
            if self.scan_stored(slot, rest, direction, storage, visit)?.is_break() {
                return Ok(ControlFlow::Break(()));
            }
            return self.scan_cached(slot, bounds, direction, visit);
        }
        if self.scan_cached(slot, bounds, direction, visit)?.is_break() {
            return Ok(ControlFlow::Break(()));
        }
        let flow = self.scan_stored(slot, rest, direction, storage, visit)?;
        // The next scan probably reads the same entries.
        let cached = self.cache.get(slot).value.entries.len();
        if starts_in_cache && cached <= KEPT_ENTRIES - FIRST_PAGE_ENTRIES {
            let count = cached.clamp(FIRST_PAGE_ENTRIES, KEPT_ENTRIES - cached);
            self.load(slot, count, storage)?;
        }
        Ok(flow)
    }

    fn scan_cached(
        &mut self,
        slot: Slot,
        bounds: Bounds<'_>,
        direction: Direction,
        visit: &mut Visit<'_, V>,
    ) -> Result<ControlFlow<()>> {
        let entries = &self.cache.get(slot).value.entries;
        let is_within = |bounds: Bounds<'_>, entry: &Entry<V>| {
            RangeBounds::<[u8]>::contains(&bounds, entry.key())
        };
        let mut start = entries.partition_point(|entry| !is_within((bounds.0, ALL.1), entry));
        let mut end = entries.partition_point(|entry| is_within((ALL.0, bounds.1), entry));
        while start < end {
            let index = if direction == Direction::Ascending { start } else { end - 1 };
            let entry = &mut self.cache.get_mut(slot).value.entries[index];
            let flow = visit(entry)?;
            let is_removed = mem::take(&mut entry.is_touched) && self.record_change(slot, index);
            if flow.is_break() {
                return Ok(flow);
            }
            if is_removed || direction == Direction::Descending {
                end -= 1;
            } else {
                start += 1;
            }
        }
        Ok(ControlFlow::Continue(()))
    }

    fn scan_stored(
        &mut self,
        slot: Slot,
        bounds: Bounds<'_>,
        direction: Direction,
        storage: &mut dyn Storage,
        visit: &mut Visit<'_, V>,
    ) -> Result<ControlFlow<()>> {
        let group = &self.cache.get(slot).key;
        let mut limit = FIRST_PAGE_ENTRIES;
        let mut page = self.keyspace.scan(group, bounds, direction, limit, storage)?;
        loop {
            for (key, value) in &page {
                let mut entry = Entry::new(key, V::decode(&mut &value[..])?, true);
                let flow = visit(&mut entry)?;
                if entry.is_touched {
                    self.keyspace.write(group, key, &entry.value, storage)?;
                }
                if flow.is_break() {
                    return Ok(flow);
                }
            }
            let Some((last, _)) = page.get(limit - 1) else { return Ok(ControlFlow::Continue(())) };
            let rest = match direction {
                Direction::Ascending => (Bound::Excluded(&last[..]), bounds.1),
                Direction::Descending => (bounds.0, Bound::Excluded(&last[..])),
            };
            limit = MAX_PAGE_ENTRIES.min(limit * 2);
            page = self.keyspace.scan(group, rest, direction, limit, storage)?;
        }
    }

    /// Accounts for a change of a cached entry. Returns whether that removed it.
    fn record_change(&mut self, slot: Slot, index: usize) -> bool {
        let group = &mut self.cache.get_mut(slot).value;
        let entry = &mut group.entries[index];
        group.bytes -= entry.bytes as usize;
        let bytes = entry.measure();
        if !mem::replace(&mut entry.is_dirty, true) {
            self.dirty_bytes += bytes;
        }
        let is_removed = entry.value.is_empty();
        if is_removed {
            let entry = group.entries.remove(index);
            group.deleted.extend(entry.is_stored.then_some(entry.key));
        } else {
            group.bytes += bytes;
        }
        let bytes = group.bytes;
        self.cache.set_heap_size(slot, bytes);
        self.cache.mark_dirty(slot);
        is_removed
    }

    /// Caches up to `count` more entries of a group.
    fn load(&mut self, slot: Slot, count: usize, storage: &mut dyn Storage) -> Result<()> {
        let cached = self.cache.get_mut(slot);
        let group = &mut cached.value;
        let Some(start) = &group.end else { return Ok(()) };
        let bounds = (Bound::Included(&start[..]), Bound::Unbounded);
        let page =
            self.keyspace.scan(&cached.key, bounds, Direction::Ascending, count + 1, storage)?;
        group.end = page.get(count).map(|(key, _)| key[..].into());
        group.entries.reserve_exact(page.len().min(count));
        for (key, value) in page.iter().take(count) {
            let mut entry = Entry::new(key, V::decode(&mut &value[..])?, true);
            group.bytes += entry.measure();
            group.entries.push(entry);
        }
        let bytes = group.bytes;
        self.cache.set_heap_size(slot, bytes);
        Ok(())
    }

    /// Moves the last cached entries of a group to storage.
    fn truncate(&mut self, slot: Slot, storage: &mut dyn Storage) -> Result<()> {
        self.write_group(slot, storage)?;
        let group = &mut self.cache.get_mut(slot).value;
        for entry in group.entries.drain(KEPT_ENTRIES..).rev() {
            group.bytes -= entry.bytes as usize;
            group.end = Some(entry.key);
        }
        let bytes = group.bytes;
        self.cache.set_heap_size(slot, bytes);
        Ok(())
    }

    fn write_group(&mut self, slot: Slot, storage: &mut dyn Storage) -> Result<()> {
        let cached = self.cache.get_mut(slot);
        let group = &mut cached.value;
        // Deletions come first, because a deleted key may have been inserted again.
        for key in mem::take(&mut group.deleted) {
            self.keyspace.delete(&cached.key, &key, storage)?;
        }
        for entry in group.entries.iter_mut().filter(|entry| entry.is_dirty) {
            self.keyspace.write(&cached.key, &entry.key, &entry.value, storage)?;
            entry.is_dirty = false;
            entry.is_stored = true;
        }
        cached.is_stored = !group.entries.is_empty() || group.end.is_some();
        Ok(())
    }
}

/// An ordered multiset of rows per group.
impl Groups<Counted> {
    /// Adds copies of a row, and returns its previous count.
    ///
    /// `key` has the row's sort key, which can be empty. This appends the row's identity to it.
    pub(crate) fn add(
        &mut self,
        slot: Slot,
        key: &mut Vec<u8>,
        row: &[Datum],
        weight: i64,
        storage: &mut dyn Storage,
    ) -> Result<i64> {
        encoding::append_identity(key, row);
        self.update(slot, key, storage, |counted| counted.add(row, weight))
    }

    /// Returns the first row of a group.
    pub(crate) fn first(
        &mut self,
        slot: Slot,
        storage: &mut dyn Storage,
    ) -> Result<Option<Box<[Datum]>>> {
        let mut first = None;
        let _ = self.scan(slot, ALL, Direction::Ascending, storage, &mut |entry| {
            if entry.value.count <= 0 {
                return Ok(ControlFlow::Continue(()));
            }
            first = Some(entry.value.row.clone());
            Ok(ControlFlow::Break(()))
        })?;
        Ok(first)
    }
}

impl<V: Value> State for Groups<V> {
    fn usage(&self) -> Usage {
        Usage { dirty_bytes: self.dirty_bytes, ..self.cache.usage() }
    }

    fn write_back(&mut self, storage: &mut dyn Storage) -> Result<()> {
        self.dirty_bytes = 0;
        for slot in self.cache.take_dirty() {
            self.write_group(slot, storage)?;
            if !self.cache.get(slot).is_stored {
                self.cache.remove(slot);
            }
        }
        Ok(())
    }

    fn evict(&mut self, max_bytes: usize, storage: &mut dyn Storage) -> Result<()> {
        // A small change keeps its whole group in memory.
        if self.cache.usage().dirty_bytes > max_bytes / 2 {
            self.write_back(storage)?;
        }
        self.cache.evict(max_bytes);
        Ok(())
    }
}
