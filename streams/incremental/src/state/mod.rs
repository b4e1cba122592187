//! Typed state, cached over the runtime's [`Storage`].
//!
//! | Type | Contents | Typical use |
//! |---|---|---|
//! | [`Table`] | A value per key | Accumulators, the rows of a table |
//! | [`Groups`] | An ordered map per key, of any size | The rows of a join or a top-N |
//! | [`Timers`] | A set of keys, ordered by time | Expiry |
//! | [`log::Log`] | Recent entries by key and time | The append-only rows of a join |
//!
//! Values are updated in place, and encoded only when they are written back. An operator's states
//! share one store, in which the first byte of a key is the state's *tag*.

mod cache;
mod groups;
mod key;
mod keyspace;
pub(crate) mod log;
mod split;
mod storage;
mod table;
mod timers;

use std::fmt::Debug;
use std::ops::Add;

use sql_types::{Datum, Result};

pub(crate) use self::cache::Slot;
pub(crate) use self::groups::{ALL, Groups};
pub(crate) use self::key::Key;
pub(crate) use self::split::{SplitStorage, SplitStores};
pub use self::storage::{Direction, MemoryStorage, Storage, StoreId};
pub(crate) use self::table::{Cursor, Table};
pub(crate) use self::timers::Timers;
use crate::encoding;

/// The instance's view of a typed state.
pub(crate) trait State {
    fn usage(&self) -> Usage;

    /// Writes all changes to storage.
    fn write_back(&mut self, storage: &mut dyn Storage) -> Result<()>;

    /// Shrinks the cache towards `max_bytes`.
    fn evict(&mut self, max_bytes: usize, storage: &mut dyn Storage) -> Result<()>;
}

/// The approximate memory of a state.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Usage {
    pub bytes: usize,
    /// The part that storage lacks.
    pub dirty_bytes: usize,
}

impl Add for Usage {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self { bytes: self.bytes + other.bytes, dirty_bytes: self.dirty_bytes + other.dirty_bytes }
    }
}

/// A stored value. An absent key has the default value, and an empty value is deleted.
pub(crate) trait Value: Debug + Default + Send {
    /// Returns whether there is nothing to store. It must hold for the default value.
    fn is_empty(&self) -> bool;

    fn encode(&self, bytes: &mut Vec<u8>);

    fn decode(bytes: &mut &[u8]) -> Result<Self>;

    fn heap_size(&self) -> usize;
}

/// A count.
impl Value for i64 {
    fn is_empty(&self) -> bool {
        *self == 0
    }

    fn encode(&self, bytes: &mut Vec<u8>) {
        encoding::write_integer(*self, bytes);
    }

    fn decode(bytes: &mut &[u8]) -> Result<Self> {
        encoding::read_integer(bytes)
    }

    fn heap_size(&self) -> usize {
        0
    }
}

/// A number that can be 0, such as a time.
impl Value for Option<i64> {
    fn is_empty(&self) -> bool {
        self.is_none()
    }

    fn encode(&self, bytes: &mut Vec<u8>) {
        encoding::write_integer(self.unwrap_or_default(), bytes);
    }

    fn decode(bytes: &mut &[u8]) -> Result<Self> {
        encoding::read_integer(bytes).map(Some)
    }

    fn heap_size(&self) -> usize {
        0
    }
}

/// A row and its number of copies. Readers treat a negative count as no row.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Counted {
    pub row: Box<[Datum]>,
    pub count: i64,
}

impl Counted {
    /// Adds copies of the row, and returns the previous count.
    #[inline]
    pub(crate) fn add(&mut self, row: &[Datum], weight: i64) -> i64 {
        let previous = self.count;
        if previous == 0 {
            self.row = row.into();
        }
        self.count = previous.saturating_add(weight);
        previous
    }
}

impl Value for Counted {
    fn is_empty(&self) -> bool {
        self.count == 0
    }

    fn encode(&self, bytes: &mut Vec<u8>) {
        encoding::write_integer(self.count, bytes);
        encoding::write_row(&self.row, bytes);
    }

    fn decode(bytes: &mut &[u8]) -> Result<Self> {
        let count = encoding::read_integer(bytes)?;
        Ok(Self { row: encoding::read_row(bytes)?, count })
    }

    fn heap_size(&self) -> usize {
        encoding::row_size(&self.row)
    }
}

#[cfg(test)]
mod tests;
