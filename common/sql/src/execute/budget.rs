//! The limits of one execution.

use std::cell::Cell;

use sql_types::{Datum, Error, Result, SqlState};

const MIB: usize = 1 << 20;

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
        self.shrink(self.bytes.saturating_sub(bytes));
        self.grow(bytes - self.bytes)
    }

    /// Reserves the memory of a copy of `row` in a vector.
    pub fn add_row(&mut self, row: &[Datum]) -> Result<()> {
        let heap: usize = row.iter().map(Datum::heap_size).sum();
        self.grow(size_of::<Vec<Datum>>() + size_of_val(row) + heap)
    }

    /// Accounts for an entry of a hash table whose value is a vector.
    pub(super) fn add_key(&mut self, key: &[u8]) -> Result<()> {
        self.grow(2 * size_of::<Vec<u8>>() + key.len())
    }
}

impl Drop for Reservation<'_> {
    fn drop(&mut self) {
        self.shrink(self.bytes);
    }
}
