//! The record cache, which forwards one record per key: a table's latest update, or a partial
//! aggregate.
//!
//! `topology::cached` selects the cached nodes. The cache is fully flushed before each commit.

mod update;
mod values;

use super::effects::JsonText;
use crate::processor::{CombinerSupplier, Forwarded, ProcessError};
use crate::raw_record::Input;
use crate::record::{Origin, Record};
use crate::state::HashMap;
use crate::state::key::Key;
use crate::window::Window;
use std::collections::VecDeque;
use update::Update;
use values::{add_size, write_key};

/// Per-entry overhead, excluding the key and values.
const ENTRY_BYTES: usize = size_of::<Update>() + 2 * size_of::<(Key, Box<Update>)>();

#[derive(Debug, Default)]
pub(super) struct Cache {
    /// 0 turns it off.
    max_bytes: usize,
    /// By node and key.
    updates: HashMap<Key, Box<Update>>,
    bytes: usize,
    sequence: u64,
    /// Updates being flushed.
    released: VecDeque<Box<Update>>,
    /// Reused across records to avoid allocation.
    key: Vec<u8>,
}

impl Cache {
    /// Returns whether changes are cached. A disabled cache still accepts them while flushing, to
    /// preserve order.
    pub(super) fn accepts_changes(&self) -> bool {
        self.max_bytes > 0 || self.has_released()
    }

    pub(super) fn set_max_bytes(&mut self, max_bytes: usize) {
        self.max_bytes = max_bytes;
        self.flush_if_full();
    }

    /// Merges `change` into its key's entry. The caller must then drop `change`.
    pub(super) fn put(
        &mut self,
        node_index: usize,
        change: &mut Forwarded,
        input: Option<&Input>,
        json: Option<&JsonText>,
    ) {
        let Some(record) = &change.record else { return };
        self.set_key(node_index, record, change.window);
        let text = json.filter(|json| json.value.is_same_object(&record.value));
        let update = match self.updates.get_mut(self.key.as_slice()) {
            Some(update) => {
                self.bytes -= update.value_bytes;
                update.merge(change, self.max_bytes);
                update
            }
            None => {
                self.bytes += ENTRY_BYTES + 2 * self.key.len();
                add_size(&record.old, &mut self.bytes, self.max_bytes);
                let update = Box::new(Update::new(node_index, change, self.max_bytes));
                self.updates.entry(Key::new(&self.key)).or_insert(update)
            }
        };
        self.bytes += update.value_bytes;
        self.sequence += 1;
        update.sequence = self.sequence;
        update.text = text.map(|json| json.text.clone());
        update.set_input(input);
        self.flush_if_full();
    }

    /// Adds `next` to its key's partial aggregate, which is released to the node `node_index`. The
    /// caller must then drop `next`. An error leaves the cache unchanged.
    pub(super) fn combine(
        &mut self,
        node_index: usize,
        next: &mut Forwarded,
        new_combiner: &CombinerSupplier,
        input: Option<&Input>,
        origin: &Origin,
    ) -> Result<(), ProcessError> {
        let Some(record) = &mut next.record else { return Ok(()) };
        self.set_key(node_index, record, next.window);
        let update = match self.updates.get_mut(self.key.as_slice()) {
            Some(update) => {
                let bytes_before = update.value_bytes;
                update.combine(record, origin)?;
                self.bytes -= bytes_before;
                update
            }
            None => {
                let mut combiner = new_combiner();
                combiner.add(record, origin)?;
                self.bytes += ENTRY_BYTES + 2 * self.key.len();
                let update = Box::new(Update::combining(node_index, next, combiner));
                self.updates.entry(Key::new(&self.key)).or_insert(update)
            }
        };
        self.bytes += update.value_bytes;
        self.sequence += 1;
        update.sequence = self.sequence;
        update.set_input(input);
        self.flush_if_full();
        Ok(())
    }

    #[inline]
    fn set_key(&mut self, node_index: usize, record: &Record, window: Option<Window>) {
        self.key.clear();
        self.key.extend_from_slice(&(node_index as u32).to_le_bytes());
        write_key(&record.key, &mut self.key);
        if let Some(window) = window {
            self.key.extend_from_slice(&window.start_ms.to_le_bytes());
            self.key.extend_from_slice(&window.end_ms.to_le_bytes());
        }
    }

    /// Charges for input while any update is cached, because updates retain shared fetch buffers.
    pub(super) fn count_input(&mut self, bytes: usize) {
        if !self.updates.is_empty() {
            self.bytes += bytes;
            self.flush_if_full();
        }
    }

    fn flush_if_full(&mut self) {
        if self.bytes > self.max_bytes {
            self.flush();
        }
    }

    /// Releases all updates, in the order of their last changes.
    pub(super) fn flush(&mut self) {
        if self.updates.is_empty() {
            return;
        }
        let updates = self.updates.drain().map(|(_, update)| (update.sequence, update));
        let mut updates: Vec<_> = updates.collect();
        updates.sort_unstable_by_key(|(sequence, _)| *sequence);
        self.released.extend(updates.into_iter().map(|(_, update)| update));
        self.bytes = 0;
    }

    pub(super) fn is_empty(&self) -> bool {
        self.updates.is_empty() && !self.has_released()
    }

    pub(super) fn has_released(&self) -> bool {
        !self.released.is_empty()
    }

    pub(super) fn next_released(&mut self) -> Option<Box<Update>> {
        self.released.pop_front()
    }
}

#[cfg(test)]
mod tests;
