//! The limits of one execution.

use std::cell::Cell;

use sql_types::{Datum, Error, Result, SqlState};

/// The resources that one execution may use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// The approximate size of the rows that are held at one time, including the result.
    pub memory_bytes: usize,
    /// The number of rows that all operators produce, plus the pairs that joins compare.
    pub steps: u64,
}

impl Default for Limits {
    fn default() -> Self {
        Self { memory_bytes: 256 << 20, steps: 1 << 30 }
    }
}

/// Counts the resources in use.
pub(super) struct Budget {
    limits: Limits,
    memory_bytes: Cell<usize>,
    steps: Cell<u64>,
}

impl Budget {
    pub(super) fn new(limits: Limits) -> Self {
        Self { limits, memory_bytes: Cell::new(0), steps: Cell::new(0) }
    }

    pub(super) fn step(&self) -> Result<()> {
        let limit = self.limits.steps;
        if self.steps.get() >= limit {
            let message = format!("the query processes more than {limit} rows");
            let error = Error::new(SqlState::ProgramLimitExceeded, message);
            return Err(error.with_hint("add a filter or a join condition"));
        }
        self.steps.set(self.steps.get() + 1);
        Ok(())
    }

    pub(super) fn reservation(&self) -> Reservation<'_> {
        Reservation { budget: self, bytes: 0 }
    }
}

/// The memory of one operator, which is released when the reservation is dropped.
pub(super) struct Reservation<'a> {
    budget: &'a Budget,
    bytes: usize,
}

impl Reservation<'_> {
    pub(super) fn add_row(&mut self, row: &[Datum]) -> Result<()> {
        let heap: usize = row.iter().map(Datum::heap_size).sum();
        self.add(size_of::<Vec<Datum>>() + size_of_val(row) + heap)
    }

    /// Accounts for an entry of a hash table whose value is a vector.
    pub(super) fn add_key(&mut self, key: &[u8]) -> Result<()> {
        self.add(2 * size_of::<Vec<u8>>() + key.len())
    }

    fn add(&mut self, bytes: usize) -> Result<()> {
        let limit = self.budget.limits.memory_bytes;
        let total = self.budget.memory_bytes.get().checked_add(bytes);
        let Some(total) = total.filter(|&total| total <= limit) else {
            let message = format!("the query needs more than {limit} bytes of memory");
            let error = Error::new(SqlState::OutOfMemory, message);
            return Err(error.with_hint("add a filter or a LIMIT, or select fewer columns"));
        };
        self.budget.memory_bytes.set(total);
        self.bytes += bytes;
        Ok(())
    }
}

impl Drop for Reservation<'_> {
    fn drop(&mut self) {
        self.budget.memory_bytes.set(self.budget.memory_bytes.get() - self.bytes);
    }
}
