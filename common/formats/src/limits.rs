//! Size and depth limits for schemas and values.

use std::cell::Cell;

use crate::format::FormatError;

/// Maximum nesting depth of a schema or value, which bounds recursion.
pub const MAX_DEPTH: usize = 64;

/// Maximum types in a schema. Every use of a named type counts, since a short schema can expand to
/// a billion uses.
pub const MAX_TYPES: usize = 100_000;

/// Values allowed in a record of any length. Some values take no bytes, so length alone does not
/// bound them.
pub const FREE_VALUES: usize = 10_000;

/// Additional values allowed per byte of a record.
pub const VALUES_PER_BYTE: usize = 4;

/// Additional values allowed per byte, including unset union and message fields.
pub const SPARSE_VALUES_PER_BYTE: usize = 32;

/// Maximum number of values in a record.
pub const MAX_VALUES: usize = 5_000_000;

pub(crate) fn check_depth(depth: usize) -> Result<(), FormatError> {
    if depth > MAX_DEPTH {
        return Err(FormatError::data(format!("it is nested more than {MAX_DEPTH} levels deep")));
    }
    Ok(())
}

/// Counts the types that a walk through a schema has visited.
#[derive(Debug, Default)]
pub(crate) struct TypeCounter(usize);

impl TypeCounter {
    pub(crate) fn enter(&mut self, depth: usize) -> Result<(), FormatError> {
        self.add(1)?;
        check_depth(depth)
    }

    /// Counts what is copied with a type, such as the symbols of an enum.
    pub(crate) fn add(&mut self, types: usize) -> Result<(), FormatError> {
        self.0 = self.0.saturating_add(types);
        if self.0 > MAX_TYPES {
            return Err(FormatError::schema(format!("the schema has more than {MAX_TYPES} types")));
        }
        Ok(())
    }

    /// Counts text that is copied with a type: 256 bytes take about the memory of a type.
    pub(crate) fn add_text(&mut self, bytes: usize) -> Result<(), FormatError> {
        self.add(bytes / 256)
    }
}

/// The remaining value budget of one record.
#[derive(Debug)]
pub(crate) struct ValueBudget {
    dense: Cell<usize>,
    /// Counts empty fields in full.
    all: Cell<usize>,
}

impl ValueBudget {
    pub(crate) fn for_bytes(length: usize) -> ValueBudget {
        let values = |per_byte| length.saturating_mul(per_byte).saturating_add(FREE_VALUES);
        ValueBudget {
            dense: values(VALUES_PER_BYTE).into(),
            all: values(SPARSE_VALUES_PER_BYTE).min(MAX_VALUES).into(),
        }
    }

    /// `1e4000` is short, and the work for it grows with the square of its digits.
    pub(crate) fn take_for_decimal(&self, bytes: usize) -> Result<(), FormatError> {
        self.take(bytes * bytes / 64)
    }

    pub(crate) fn take(&self, values: usize) -> Result<(), FormatError> {
        self.take_both(values, values)
    }

    /// Charges for union or message fields, where a few bytes can legitimately produce a wide
    /// struct.
    pub(crate) fn take_sparse(&self, fields: usize) -> Result<(), FormatError> {
        self.take_both(fields / (SPARSE_VALUES_PER_BYTE / VALUES_PER_BYTE), fields)
    }

    /// A failure exhausts the budget, in case the caller continues.
    fn take_both(&self, dense: usize, all: usize) -> Result<(), FormatError> {
        let remaining = self.dense.take().checked_sub(dense).zip(self.all.take().checked_sub(all));
        let Some((dense, all)) = remaining else {
            return Err(FormatError::data(format!(
                "the record has too many values for its length, or more than {MAX_VALUES}"
            )));
        };
        self.dense.set(dense);
        self.all.set(all);
        Ok(())
    }
}
