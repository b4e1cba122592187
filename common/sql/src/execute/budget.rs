//! The limits of one execution.

use std::cell::Cell;

use sql_types::{Datum, Error, Result, SqlState};

const MIB: usize = 1 << 20;

/// The bookkeeping of the allocator for each allocation.
const ALLOCATION_BYTES: usize = 16;

/// An entry of a hash table whose key is boxed, with its share of the empty slots.
pub(super) const HASH_ENTRY_BYTES: usize = 48 + ALLOCATION_BYTES;

/// Returns the memory of a copy of `values` within a vector.
pub(super) fn value_bytes(values: &[Datum]) -> usize {
    size_of_val(values) + values.iter().map(Datum::heap_size).sum::<usize>()
}

/// Returns the memory of a copy of `row` in a separate allocation.
pub(super) fn row_bytes(row: &[Datum]) -> usize {
    size_of::<Vec<Datum>>() + ALLOCATION_BYTES + value_bytes(row)
}

/// The resources that one execution may use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// The approximate memory that operators and sources hold at one time.
    pub memory_bytes: usize,
    /// The number of rows that operators generate or compare. By default it is unlimited, and
    /// [`Sources::check_interrupt`](super::Sources::check_interrupt) limits the time instead.
    pub steps: u64,
}

impl Default for Limits {
    fn default() -> Self {
        Self { memory_bytes: 256 * MIB, steps: u64::MAX }
    }
}

/// Counts the memory that one execution uses.
#[derive(Debug)]
pub struct Budget {
    limit: usize,
    used: Cell<usize>,
}

impl Budget {
    pub fn new(memory_bytes: usize) -> Self {
        Self { limit: memory_bytes, used: Cell::new(0) }
    }

    /// Returns an empty reservation.
    pub fn reservation(&self) -> Reservation<'_> {
        Reservation { budget: self, bytes: 0 }
    }

    /// Returns the number of bytes that are not reserved.
    pub fn available(&self) -> usize {
        self.limit - self.used.get()
    }

    #[cold]
    fn exceeded(&self) -> Error {
        let limit = self.limit as f64 / MIB as f64;
        let precision = if self.limit.is_multiple_of(MIB) { 0 } else { 2 };
        let message = format!("the query exceeds the memory limit of {limit:.precision$} MiB");
        Error::new(SqlState::OutOfMemory, message)
            .with_hint("add a filter or a LIMIT, or select fewer columns")
    }
}

/// The memory of one operator or source, which is released when the reservation is dropped.
#[derive(Debug)]
pub struct Reservation<'a> {
    budget: &'a Budget,
    bytes: usize,
}

impl Reservation<'_> {
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Reserves more memory.
    ///
    /// # Errors
    ///
    /// Fails with [`SqlState::OutOfMemory`], and reserves nothing, if the budget is too small.
    #[inline]
    pub fn grow(&mut self, bytes: usize) -> Result<()> {
        if bytes > self.budget.available() {
            return Err(self.budget.exceeded());
        }
        self.budget.used.update(|used| used + bytes);
        self.bytes += bytes;
        Ok(())
    }

    /// Releases memory, but not more than is reserved.
    #[inline]
    pub fn shrink(&mut self, bytes: usize) {
        let bytes = bytes.min(self.bytes);
        self.budget.used.update(|used| used - bytes);
        self.bytes -= bytes;
    }

    /// Grows or shrinks the reservation to `bytes`.
    pub fn resize(&mut self, bytes: usize) -> Result<()> {
        self.replace(self.bytes, bytes)
    }

    /// Accounts for a part of the reserved memory that has changed its size.
    #[inline]
    pub fn replace(&mut self, old_bytes: usize, new_bytes: usize) -> Result<()> {
        self.shrink(old_bytes.saturating_sub(new_bytes));
        self.grow(new_bytes.saturating_sub(old_bytes))
    }

    /// Reserves the memory of a copy of `row`.
    pub fn add_row(&mut self, row: &[Datum]) -> Result<()> {
        self.grow(row_bytes(row))
    }
}

impl Drop for Reservation<'_> {
    fn drop(&mut self) {
        self.shrink(self.bytes);
    }
}
