//! Collections of rows and of keys, whose memory is reserved from the budget.

use foldhash::fast::RandomState;
use indexmap::IndexSet;
use sql_types::{Datum, Order, Result, key};

use super::budget::{self, Budget, Reservation};

/// Rows of one width, in a single allocation.
pub(super) struct Buffer<'a> {
    width: usize,
    len: usize,
    values: Vec<Datum>,
    memory: Reservation<'a>,
}

impl<'a> Buffer<'a> {
    pub(super) fn new(width: usize, budget: &'a Budget) -> Self {
        Self { width, len: 0, values: Vec::new(), memory: budget.reservation() }
    }

    pub(super) fn len(&self) -> usize {
        self.len
    }

    pub(super) fn is_empty(&self) -> bool {
        self.len == 0
    }

    pub(super) fn push(&mut self, row: &[Datum]) -> Result<()> {
        self.memory.grow(budget::value_bytes(row))?;
        self.values.extend_from_slice(row);
        self.len += 1;
        Ok(())
    }

    pub(super) fn replace(&mut self, index: usize, row: &[Datum]) -> Result<()> {
        let stored = &mut self.values[index * self.width..][..self.width];
        self.memory.replace(budget::value_bytes(stored), budget::value_bytes(row))?;
        stored.clone_from_slice(row);
        Ok(())
    }

    #[inline]
    pub(super) fn get(&self, index: usize) -> &[Datum] {
        &self.values[index * self.width..][..self.width]
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &[Datum]> {
        (0..self.len).map(|index| self.get(index))
    }
}

/// Numbers distinct keys from 0, in the order of their insertion. Null equals null.
pub(super) struct KeySet<'a> {
    keys: IndexSet<Box<[u8]>, RandomState>,
    /// The key of the latest row.
    encoded: Vec<u8>,
    memory: Reservation<'a>,
}

impl<'a> KeySet<'a> {
    pub(super) fn new(budget: &'a Budget) -> Self {
        Self { keys: IndexSet::default(), encoded: Vec::new(), memory: budget.reservation() }
    }

    /// Returns the number of the key in these columns of `row`.
    #[inline]
    pub(super) fn get(&mut self, row: &[Datum], columns: &[usize]) -> Option<usize> {
        self.encoded.clear();
        for &column in columns {
            key::encode(&row[column], Order::ASCENDING, &mut self.encoded);
        }
        self.keys.get_index_of(self.encoded.as_slice())
    }

    /// Returns the number of the key in these columns of `row`, and whether it is new.
    #[inline]
    pub(super) fn insert(&mut self, row: &[Datum], columns: &[usize]) -> Result<(usize, bool)> {
        if let Some(number) = self.get(row, columns) {
            return Ok((number, false));
        }
        self.memory.grow(budget::HASH_ENTRY_BYTES + self.encoded.len())?;
        Ok(self.keys.insert_full(self.encoded.as_slice().into()))
    }
}
