//! Batches of weighted rows.

use sql_types::{Datum, Result};

/// A batch of this size stays in the CPU's cache while it passes through a fragment.
const FULL_ROWS: usize = 512;

/// Rows of one width, stored one after another. A cleared batch keeps its memory.
#[derive(Clone, Debug, Default)]
pub struct Batch {
    width: usize,
    values: Vec<Datum>,
    headers: Vec<Header>,
    origin: Option<u32>,
}

#[derive(Clone, Copy, Debug)]
struct Header {
    weight: i64,
    origin: Option<u32>,
}

/// A row of a [`Batch`].
#[derive(Clone, Copy, Debug)]
pub struct Row<'a> {
    pub values: &'a [Datum],
    /// The number of copies that are inserted, or retracted if it is negative. It is never 0.
    pub weight: i64,
    /// The runtime's index of the input record that the row comes from. Only stateless operators
    /// keep it.
    pub origin: Option<u32>,
}

impl Batch {
    pub fn new(width: usize) -> Self {
        Self { width, ..Self::default() }
    }

    pub fn width(&self) -> usize {
        self.width
    }

    pub fn len(&self) -> usize {
        self.headers.len()
    }

    pub fn is_empty(&self) -> bool {
        self.headers.is_empty()
    }

    /// Returns whether the batch should be passed on. It still accepts rows.
    #[inline]
    pub fn is_full(&self) -> bool {
        self.headers.len() >= FULL_ROWS
    }

    pub fn clear(&mut self) {
        self.values.clear();
        self.headers.clear();
        self.origin = None;
    }

    /// Sets the origin of the rows that are pushed from now on.
    #[inline]
    pub fn set_origin(&mut self, origin: Option<u32>) {
        self.origin = origin;
    }

    /// Appends a row, unless `weight` is 0.
    #[inline]
    pub fn push(&mut self, values: impl IntoIterator<Item = Datum>, weight: i64) {
        if weight != 0 {
            self.values.extend(values);
            self.headers.push(Header { weight, origin: self.origin });
        }
    }

    /// Appends a copy of a row, unless `weight` is 0.
    #[inline]
    pub fn push_slice(&mut self, values: &[Datum], weight: i64) {
        self.push(values.iter().cloned(), weight);
    }

    /// Appends the row whose values `fill` appends to the vector. If it fails, nothing is added.
    #[inline]
    pub fn try_push<E>(
        &mut self,
        weight: i64,
        fill: impl FnOnce(&mut Vec<Datum>) -> Result<(), E>,
    ) -> Result<(), E> {
        let start = self.values.len();
        let result = fill(&mut self.values);
        if result.is_ok() && weight != 0 {
            self.headers.push(Header { weight, origin: self.origin });
        } else {
            self.values.truncate(start);
        }
        result
    }

    /// Removes the last row.
    pub fn pop(&mut self) {
        self.headers.pop();
        self.values.truncate(self.headers.len() * self.width);
    }

    #[inline]
    pub fn get(&self, index: usize) -> Option<Row<'_>> {
        let Header { weight, origin } = *self.headers.get(index)?;
        let start = index * self.width;
        Some(Row { values: self.values.get(start..start + self.width)?, weight, origin })
    }

    pub fn last(&self) -> Option<Row<'_>> {
        self.get(self.len().checked_sub(1)?)
    }

    pub fn rows(&self) -> impl Iterator<Item = Row<'_>> {
        (0..self.len()).map_while(|index| self.get(index))
    }

    /// Returns whether the number of values matches the number of rows.
    pub(crate) fn is_well_formed(&self) -> bool {
        self.values.len() == self.headers.len() * self.width
    }
}
