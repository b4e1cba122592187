//! The rows of one store that are in memory: all uncommitted rows, and recently used ones.
//!
//! The cache does no I/O. Its row always takes precedence over the engine's. Frequently used JSON
//! rows also have a typed value, which is serialized only when its text is needed.

mod footprint;
mod layout;
mod row;
mod uncached;
mod windows;

pub(super) use row::Text;

use super::arena::Arena;
use super::key::Key;
use super::{IndexMap, MAX_DIRTY_BYTES};
use crate::store::{KeyRange, RestoredRows, StoreDefinition, buffer_bytes};
use crate::{Format, FormatError, Serde, Value};
use bytes::Bytes;
use footprint::Footprint;
use layout::Layout;
use row::Row;
use std::collections::BTreeMap;
use std::ops::Bound::{Excluded, Included};
use std::sync::Arc;
use uncached::Uncached;
use windows::WindowIndex;

/// Memory per row, including its hash and its slots in the table.
const ROW_BYTES: usize = size_of::<(Key, Row)>() + 3 * size_of::<usize>();
/// A value takes several times the memory of its text, so it is kept only if it is used again.
const PARSES_TO_KEEP: u8 = 2;

/// A value or a removal, and its timestamp (ms).
pub(super) type Change = (Option<Bytes>, i64);

#[derive(Debug)]
struct Typed {
    row: usize,
    value: Value,
    bytes: usize,
}

/// Rows are addressed by indexes, which [`RowCache::evict`] and [`RowCache::expire`] invalidate.
#[derive(Debug)]
pub(super) struct RowCache {
    format: Format,
    layout: Layout,
    rows: IndexMap<Key, Row>,
    dirty: Vec<usize>,
    /// The dirty rows in key order, from the first range scan until the next commit.
    ordered: Option<BTreeMap<Key, usize>>,
    /// The rows that affect scans, from the first scan of one key's windows.
    windows: Option<WindowIndex>,
    typed: Vec<Typed>,
    uncached: Uncached,
    /// Counts the uses of rows.
    clock: u64,
    /// The clock at the last call of [`RowCache::drop_idle_values`].
    idle_before: u64,
    clean_bytes: usize,
    dirty_bytes: usize,
    typed_bytes: usize,
}

impl RowCache {
    pub(super) fn new(store: &StoreDefinition) -> RowCache {
        let layout = Layout::new(store.kind);
        RowCache {
            format: store.value.clone(),
            layout,
            rows: IndexMap::default(),
            dirty: Vec::new(),
            ordered: None,
            windows: None,
            typed: Vec::new(),
            uncached: Uncached::unknown(layout.has_windows()),
            clock: 0,
            idle_before: 0,
            clean_bytes: 0,
            dirty_bytes: 0,
            typed_bytes: 0,
        }
    }

    pub(super) fn dirty_bytes(&self) -> usize {
        self.dirty_bytes
    }

    /// Returns the memory that [`RowCache::evict`] can free.
    pub(super) fn evictable_bytes(&self) -> usize {
        let indexed = self.windows.as_ref().map_or(0, |_| self.rows.len() - self.dirty.len());
        self.clean_bytes + self.typed_bytes + indexed * windows::ENTRY_BYTES
    }

    #[inline]
    pub(super) fn find(&mut self, key: &[u8]) -> Option<usize> {
        let (index, _, row) = self.rows.get_full_mut(key)?;
        self.clock += 1;
        row.used = self.clock;
        Some(index)
    }

    /// Returns whether the engine may have a row that is not in the cache.
    pub(super) fn may_be_stored(&self, key: &[u8]) -> bool {
        self.uncached.may_contain(self.layout.split(key))
    }

    /// Adds the engine's row for a key that is not in the cache.
    pub(super) fn load(&mut self, key: &[u8], text: Text, timestamp_ms: i64) -> usize {
        let is_stored = !text.is_absent();
        self.insert(key, text, timestamp_ms, is_stored)
    }

    fn insert(&mut self, key: &[u8], text: Text, timestamp_ms: i64, may_be_stored: bool) -> usize {
        self.clock += 1;
        let owned_key = Key::new(key);
        let used = self.clock;
        let row = Row {
            text,
            timestamp_ms,
            used,
            typed: None,
            parses: 0,
            is_dirty: false,
            may_be_stored,
        };
        self.clean_bytes += size(&owned_key, &row);
        if let Some(windows) = &mut self.windows
            && row.affects_scans()
        {
            windows.insert(self.layout.split(key), self.rows.len() as u32);
        }
        self.rows.insert_full(owned_key, row).0
    }

    /// Changes a row, and updates the sizes and the window index.
    #[inline]
    fn edit(&mut self, index: usize, change: impl FnOnce(&mut Row)) {
        let Some((key, row)) = self.rows.get_index_mut(index) else { return };
        let totals = [&mut self.clean_bytes, &mut self.dirty_bytes];
        let was_indexed = row.affects_scans();
        *totals[usize::from(row.is_dirty)] -= size(key, row);
        change(row);
        *totals[usize::from(row.is_dirty)] += size(key, row);
        if let Some(windows) = &mut self.windows
            && was_indexed != row.affects_scans()
        {
            match was_indexed {
                true => windows.remove(self.layout.split(key), index as u32),
                false => windows.insert(self.layout.split(key), index as u32),
            }
        }
    }

    fn key(&self, index: usize) -> &Key {
        self.rows.get_index(index).expect("the index was returned by this cache").0
    }

    /// Returns the serialized row.
    pub(super) fn change(&self, index: usize) -> Change {
        let row = &self.rows[index];
        let text = match &row.text {
            Text::Absent => None,
            Text::Word(word) => Some(Bytes::copy_from_slice(word)),
            Text::Heap(text) => Some(text.clone()),
            Text::Deferred(_) => self.typed_value(index).and_then(|value| {
                self.format.write(value).expect("only serializable values are deferred")
            }),
        };
        (text, row.timestamp_ms)
    }

    #[inline]
    fn typed_value(&self, index: usize) -> Option<&Value> {
        self.rows[index].typed.map(|typed| &self.typed[typed as usize].value)
    }

    /// Returns the row's value and timestamp (ms) if that requires no parsing.
    #[inline]
    pub(super) fn ready_value(&self, index: usize) -> Option<(Value, i64)> {
        let row = &self.rows[index];
        let value = match (&row.text, self.format.serde()) {
            (Text::Word(word), Serde::Long) => Value::Int(i64::from_be_bytes(*word)),
            (Text::Word(word), Serde::Double) => Value::Double(f64::from_be_bytes(*word)),
            _ => self.typed_value(index)?.clone(),
        };
        Some((value, row.timestamp_ms))
    }

    /// Deserializes the row.
    pub(super) fn parse(&mut self, index: usize) -> Result<Option<(Value, i64)>, FormatError> {
        let (Some(text), timestamp_ms) = self.change(index) else { return Ok(None) };
        let value = self.format.read(Some(&text))?;
        if self.format.serde() == Serde::Json {
            let parses = &mut self.rows[index].parses;
            *parses = parses.saturating_add(1);
            if *parses >= PARSES_TO_KEEP
                && let Some(footprint) = Footprint::of(&value)
            {
                self.keep_value(index, &value, footprint);
            }
        }
        Ok(Some((value, timestamp_ms)))
    }

    fn keep_value(&mut self, row: usize, value: &Value, Footprint { bytes, .. }: Footprint) {
        self.drop_value(row);
        self.rows[row].typed = Some(self.typed.len() as u32);
        self.typed.push(Typed { row, value: value.clone(), bytes });
        self.typed_bytes += bytes;
    }

    #[inline]
    fn drop_value(&mut self, index: usize) {
        let Some(typed) = self.rows[index].typed.take() else { return };
        self.typed_bytes -= self.typed.swap_remove(typed as usize).bytes;
        if let Some(moved) = self.typed.get(typed as usize) {
            self.rows[moved.row].typed = Some(typed);
        }
    }

    /// Replaces the row of `key`. `found` is the result of [`RowCache::find`].
    #[inline]
    pub(super) fn put(&mut self, key: &[u8], found: Option<usize>, text: Text, timestamp_ms: i64) {
        let index = found.unwrap_or_else(|| {
            self.insert(key, Text::Absent, timestamp_ms, self.may_be_stored(key))
        });
        self.drop_value(index);
        self.set_dirty(index, timestamp_ms);
        self.edit(index, |row| row.text = text);
    }

    /// Replaces a frequently used row without serializing `value`. Returns `false` if it cannot.
    pub(super) fn put_typed(
        &mut self,
        index: usize,
        value: &Value,
        timestamp_ms: i64,
        max_text_bytes: usize,
    ) -> bool {
        let Some(cached) = self.typed_value(index) else { return false };
        // The limit may have been lowered since the row was written.
        if !cached.is_same_object(value) || self.rows[index].text.heap_bytes() > max_text_bytes {
            // A sink recognizes the input's value by identity, which must not depend on the cache.
            let is_new = match value {
                Value::List(list) => Arc::strong_count(list) == 1,
                Value::Map(map) => Arc::strong_count(map) == 1,
                scalar => !scalar.is_null(),
            };
            let footprint = is_new.then(|| Footprint::of(value)).flatten();
            let Some(footprint) = footprint.filter(|f| f.can_defer(max_text_bytes)) else {
                return false;
            };
            self.keep_value(index, value, footprint);
            self.edit(index, |row| row.text = Text::Deferred(row.text.heap_bytes()));
        }
        self.set_dirty(index, timestamp_ms);
        true
    }

    #[inline]
    fn set_dirty(&mut self, index: usize, timestamp_ms: i64) {
        let Some((key, row)) = self.rows.get_index_mut(index) else { return };
        row.timestamp_ms = timestamp_ms;
        if !row.is_dirty {
            self.dirty.push(index);
            if let Some(ordered) = &mut self.ordered {
                ordered.insert(key.clone(), index);
            }
            self.edit(index, |row| row.is_dirty = true);
        }
    }

    /// Serializes the deferred values, whose strings can keep fetch buffers alive. Drops them, and
    /// the values that were last used before `used_before`.
    fn drop_values(&mut self, used_before: u64) {
        for typed in (0..self.typed.len()).rev() {
            let index = self.typed[typed].row;
            if matches!(self.rows[index].text, Text::Deferred(_)) {
                let text = Text::copy(self.change(index).0.as_deref());
                self.edit(index, |row| row.text = text);
                self.drop_value(index);
            }
            if self.rows[index].used < used_before {
                self.rows[index].parses = 0;
                self.drop_value(index);
            }
        }
    }

    /// Drops the typed values that are deferred, or were not used since the last call.
    pub(super) fn drop_idle_values(&mut self) {
        self.drop_values(self.idle_before);
        self.idle_before = self.clock;
    }

    /// Frees the typed values or the least recently used committed rows. `filter_bytes` limits the
    /// summary of the evicted rows.
    pub(super) fn evict(&mut self, filter_bytes: usize) {
        if self.typed_bytes > self.clean_bytes {
            return self.drop_values(u64::MAX);
        }
        let clean = self.rows.values().filter(|row| !row.is_dirty);
        let mut uses: Vec<u64> = clean.map(|row| row.used).collect();
        if !uses.is_empty() {
            let third = uses.len() / 3;
            let last_evicted = *uses.select_nth_unstable(third).1;
            self.uncached.fit(filter_bytes);
            self.drop_values(last_evicted + 1);
            self.remove_clean(&|row| row.used <= last_evicted);
        }
    }

    /// Removes the selected committed rows, which must have no typed values.
    fn remove_clean(&mut self, is_selected: &dyn Fn(&Row) -> bool) {
        let mut indexes = Vec::with_capacity(self.rows.len());
        let mut kept = 0;
        self.dirty.clear();
        self.ordered = None;
        self.rows.retain(|key, row| {
            if !row.is_dirty && is_selected(row) {
                self.clean_bytes -= size(key, row);
                if row.may_be_stored {
                    self.uncached.add_evicted(self.layout.split(key));
                }
                indexes.push(None);
                return false;
            }
            self.dirty.extend(row.is_dirty.then_some(kept));
            if let Some(typed) = row.typed {
                self.typed[typed as usize].row = kept;
            }
            indexes.push(Some(kept as u32));
            kept += 1;
            true
        });
        if self.rows.capacity() > 4 * indexes.len() {
            self.rows.shrink_to(2 * indexes.len());
        }
        if let Some(windows) = &mut self.windows {
            windows.renumber(&indexes);
        }
    }

    /// Removes the windows before `oldest_ms`. Returns whether the engine may have other such rows,
    /// in which case the caller must sweep it.
    pub(super) fn expire(&mut self, oldest_ms: i64, timestamp_ms: i64) -> bool {
        let oldest_ms = oldest_ms.cast_unsigned();
        let mut has_garbage = false;
        let mut needs_sweep = self.uncached.expire(oldest_ms);
        for index in 0..self.rows.len() {
            if self.layout.time_ms(self.key(index)) >= oldest_ms {
                continue;
            }
            self.drop_value(index);
            if !self.rows[index].may_be_stored {
                // A row that was never committed needs no tombstone.
                self.edit(index, |row| (row.text, row.is_dirty) = (Text::Absent, false));
                has_garbage = true;
            } else if !self.rows[index].is_dirty && self.dirty_bytes > buffer_bytes(MAX_DIRTY_BYTES)
            {
                // The cache can hold far more rows than one commit should.
                needs_sweep = true;
            } else if !self.rows[index].text.is_absent() {
                self.set_dirty(index, timestamp_ms);
                self.edit(index, |row| row.text = Text::Absent);
            }
        }
        if has_garbage {
            self.remove_clean(&|row| row.text.is_absent());
        }
        needs_sweep
    }

    /// Accounts for a row that a sweep has left in the engine.
    pub(super) fn record_swept(&mut self, key: &[u8]) {
        self.uncached.add_swept(self.layout.time_ms(key));
    }

    /// Records that a sweep has visited all rows of the engine.
    pub(super) fn finish_sweep(&mut self) {
        self.uncached.set_complete();
    }

    /// Returns the first `limit` uncommitted rows of a range that is not empty.
    pub(super) fn dirty_range(&mut self, range: &KeyRange, limit: usize) -> Vec<(Bytes, Change)> {
        let ordered = self.ordered.take().unwrap_or_else(|| {
            self.dirty.iter().map(|index| (self.key(*index).clone(), *index)).collect()
        });
        let (mut found, (low, high)) = (Vec::new(), range.bounds());
        let rows = ordered.range((low.map(Key::new), high.map(Key::new)));
        range.visit(rows, limit, |(key, index)| {
            found.push((Bytes::copy_from_slice(key), self.change(*index)));
        });
        self.ordered = Some(ordered);
        found
    }

    /// Returns the first `limit` windows of one record key, and whether the engine may have others.
    /// Both bounds of the non-empty `range` start with that key.
    pub(super) fn window_range(
        &mut self,
        key_bytes: usize,
        range: &KeyRange,
        limit: usize,
    ) -> (Vec<(Bytes, Change)>, bool) {
        let (Included(low) | Excluded(low), Included(high) | Excluded(high)) = range.bounds()
        else {
            return (self.dirty_range(range, limit), true);
        };
        let [low, high] = [low, high].map(|bound| self.layout.split_bound(bound, key_bytes));
        let windows = self.windows.take().unwrap_or_else(|| {
            let mut windows = WindowIndex::default();
            let rows = self.rows.iter().zip(0..).filter(|((_, row), _)| row.affects_scans());
            rows.for_each(|((key, _), index)| windows.insert(self.layout.split(key), index));
            windows
        });
        let rows = windows
            .range(low, high)
            .map(|index| (self.key(index as usize), index as usize))
            .filter(|(key, _)| self.layout.key_bytes(key) == key_bytes && range.contains(key));
        let mut found = Vec::new();
        range.visit(rows, limit, |(key, index)| {
            found.push((Bytes::copy_from_slice(key), self.change(index)));
        });
        self.windows = Some(windows);
        (found, self.uncached.may_contain(low))
    }

    /// Returns the uncommitted rows in key order.
    pub(super) fn changes(&mut self) -> impl Iterator<Item = (Bytes, Change)> {
        self.drop_values(0);
        let ranked = self.dirty.iter().map(|index| (self.key(*index).rank(), *index));
        let mut ranked: Vec<_> = ranked.collect();
        ranked
            .sort_unstable_by(|a, b| a.0.cmp(&b.0).then_with(|| self.key(a.1).cmp(self.key(b.1))));
        self.dirty.clear();
        self.dirty.extend(ranked.into_iter().map(|(_, index)| index));
        let cache = &*self;
        let mut arena = Arena::default();
        cache.dirty.iter().map(move |&index| {
            let change = match &cache.rows[index] {
                Row { text: Text::Word(word), timestamp_ms, .. } => {
                    (Some(arena.copy(word)), *timestamp_ms)
                }
                _ => cache.change(index),
            };
            (arena.copy(cache.key(index)), change)
        })
    }

    /// Marks all rows as committed, and returns those that the engine must write.
    pub(super) fn commit(&mut self) -> RestoredRows {
        self.drop_values(0);
        self.ordered = None;
        let mut writes = RestoredRows::with_capacity(self.dirty.len(), self.dirty_bytes);
        for index in std::mem::take(&mut self.dirty) {
            let key = self.key(index);
            let row = &self.rows[index];
            match &row.text {
                Text::Word(word) => writes.push(key, Some(word), row.timestamp_ms),
                Text::Heap(text) => writes.push(key, Some(text), row.timestamp_ms),
                Text::Absent if row.may_be_stored => writes.push(key, None, row.timestamp_ms),
                Text::Absent => {}
                Text::Deferred(_) => unreachable!("deferred values were serialized above"),
            }
            self.edit(index, |row| {
                row.is_dirty = false;
                row.may_be_stored = !row.text.is_absent();
                if row.text.is_absent() {
                    row.used = 0;
                }
            });
        }
        writes
    }
}

#[inline]
fn size(key: &Key, row: &Row) -> usize {
    ROW_BYTES + key.heap_bytes() + row.text.heap_bytes()
}
