//! A queue of keys by time.

use std::collections::BTreeMap;
use std::mem;
use std::ops::Bound;

use sql_types::{Result, Timestamp};

use super::keyspace::Keyspace;
use super::{Direction, Key, State, Storage, StoreId, Usage};
use crate::encoding::{split_time, time_key};

/// The number of timers that are read from storage at a time.
const PAGE_TIMERS: usize = 256;
/// The approximate memory of a cached timer, without the heap memory of its key.
const TIMER_BYTES: usize = 80;
/// A timer's stored value, which has no meaning.
const PRESENT: i64 = 1;

/// A set of pairs of a time and a key.
///
/// Setting a timer does not read storage, and one that fires before the next write-back is never
/// stored. Timers cannot be cancelled, so an operator ignores those that it no longer needs.
#[derive(Debug)]
pub(crate) struct Timers {
    keyspace: Keyspace,
    /// All timers before `end` and all in `unwritten`, each with whether it is stored.
    cached: BTreeMap<Key, bool>,
    /// The first key that may be only in storage, or `None` if all are cached.
    end: Option<Key>,
    unwritten: Vec<Key>,
    usage: Usage,
    buffer: Vec<u8>,
}

impl Timers {
    pub(crate) fn new(store: StoreId, tag: u8) -> Self {
        Self {
            keyspace: Keyspace::new(store, tag),
            cached: BTreeMap::new(),
            end: Some(Key::default()),
            unwritten: Vec::new(),
            usage: Usage::default(),
            buffer: Vec::new(),
        }
    }

    /// Sets a timer, unless the same one is set.
    pub(crate) fn set(&mut self, time: Timestamp, key: &[u8]) {
        self.buffer.clear();
        self.buffer.extend_from_slice(&time_key(time));
        self.buffer.extend_from_slice(key);
        self.cached.entry(self.buffer[..].into()).or_insert_with_key(|timer| {
            self.unwritten.push(timer.clone());
            self.usage.bytes += timer_bytes(timer);
            self.usage.dirty_bytes += timer_bytes(timer);
            false
        });
    }

    /// Returns the time of the first timer.
    pub(crate) fn first(&mut self, storage: &mut dyn Storage) -> Result<Option<Timestamp>> {
        if let Some(end) = &self.end
            && self.cached.first_key_value().is_none_or(|(first, _)| first >= end)
        {
            let bounds = (Bound::Included(&end[..]), Bound::Unbounded);
            let page =
                self.keyspace.scan(&[], bounds, Direction::Ascending, PAGE_TIMERS + 1, storage)?;
            self.end = page.get(PAGE_TIMERS).map(|(timer, _)| timer[..].into());
            for (timer, _) in page.iter().take(PAGE_TIMERS) {
                let timer = Key::from(&timer[..]);
                let bytes = timer_bytes(&timer);
                if self.cached.insert(timer, true).is_none() {
                    self.usage.bytes += bytes;
                }
            }
        }
        self.cached.first_key_value().map(|(timer, _)| Ok(split_time(timer)?.0)).transpose()
    }

    /// Removes and returns the first timer, if its time is less than `limit`.
    pub(crate) fn pop_before(
        &mut self,
        limit: Timestamp,
        storage: &mut dyn Storage,
    ) -> Result<Option<(Timestamp, Key)>> {
        if self.first(storage)?.is_none_or(|time| time >= limit) {
            return Ok(None);
        }
        let Some((timer, is_stored)) = self.cached.pop_first() else { return Ok(None) };
        self.usage.bytes -= timer_bytes(&timer);
        if is_stored {
            self.keyspace.delete(&[], &timer, storage)?;
        }
        let (time, key) = split_time(&timer)?;
        Ok(Some((time, key.into())))
    }
}

impl State for Timers {
    fn usage(&self) -> Usage {
        self.usage
    }

    fn write_back(&mut self, storage: &mut dyn Storage) -> Result<()> {
        self.usage.dirty_bytes = 0;
        for timer in mem::take(&mut self.unwritten) {
            if let Some(is_stored) = self.cached.get_mut(&timer)
                && !mem::replace(is_stored, true)
            {
                self.keyspace.write(&[], &timer, &PRESENT, storage)?;
            }
        }
        if let Some(end) = &self.end {
            self.usage.bytes -= self.cached.split_off(end).keys().map(timer_bytes).sum::<usize>();
        }
        Ok(())
    }

    fn evict(&mut self, max_bytes: usize, storage: &mut dyn Storage) -> Result<()> {
        if self.usage().bytes > max_bytes {
            self.write_back(storage)?;
        }
        while self.usage.bytes > max_bytes
            && let Some((timer, _)) = self.cached.pop_last()
        {
            self.usage.bytes -= timer_bytes(&timer);
            self.end = Some(timer);
        }
        Ok(())
    }
}

fn timer_bytes(timer: &Key) -> usize {
    TIMER_BYTES + timer.heap_size()
}
