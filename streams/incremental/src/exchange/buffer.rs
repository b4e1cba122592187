//! The rows that wait for one partition of an exchange, and their division into records.
//!
//! An update is one or more retractions, followed by their insertions. A reader processes a record
//! without interruption, so it never sees half of an update that is within one record. Otherwise a
//! commit could show the row as deleted. Only an update that exceeds the size limit of a record is
//! divided.

use sql_types::{Error, Result, SqlState, row};

use super::MAX_INTEGER_BYTES;
use crate::Row;
use crate::encoding::write_integer;

/// The size at which rows are sent before a flush. It amortizes the cost of a record, and limits the
/// rows that the reader decodes at a time.
const FULL_RECORD_BYTES: usize = 16 << 10;

#[derive(Clone, Debug, Default)]
pub(super) struct Buffer {
    bytes: Vec<u8>,
    /// The last position that is not within an update.
    boundary: usize,
    /// The number of retractions after `boundary` that no insertion has followed.
    unpaired: usize,
    /// The start of the last row, and of the one before it.
    last_start: usize,
    previous_start: usize,
    ends_with_insertion: bool,
}

impl Buffer {
    pub(super) fn len(&self) -> usize {
        self.bytes.len()
    }

    /// Appends a row, unless it exceeds `max_bytes`. Take each [`Self::full_record`] afterwards.
    #[inline]
    pub(super) fn push(&mut self, row: Row<'_>, max_bytes: usize) -> Result<()> {
        let start = self.bytes.len();
        write_integer(row.weight, &mut self.bytes);
        let values_start = self.bytes.len();
        for value in row.values {
            row::encode(value, &mut self.bytes);
        }
        // Whether a row fits must not depend on its weight, which its retraction does not share.
        let row_bytes = MAX_INTEGER_BYTES + self.bytes.len() - values_start;
        if row_bytes > max_bytes {
            self.bytes.truncate(start);
            self.bytes.shrink_to(2 * FULL_RECORD_BYTES);
            return Err(too_large(row_bytes, max_bytes));
        }

        let is_insertion = row.weight > 0;
        if self.ends_with_insertion && (!is_insertion || self.unpaired == 0) {
            self.boundary = start;
            self.unpaired = 0;
        }
        self.unpaired =
            if is_insertion { self.unpaired.saturating_sub(1) } else { self.unpaired + 1 };
        self.ends_with_insertion = is_insertion;
        self.previous_start = self.last_start;
        self.last_start = start;
        Ok(())
    }

    /// Returns the size of the rows that should be sent now, if there are any.
    #[inline]
    pub(super) fn full_record(&self, max_bytes: usize) -> Option<usize> {
        if self.bytes.len() > max_bytes {
            // A long series of deletions has no boundary, but its last row can start an update.
            let ends = [self.boundary, self.previous_start, self.last_start];
            return ends.into_iter().find(|end| *end > 0);
        }
        (self.boundary >= FULL_RECORD_BYTES).then_some(self.boundary)
    }

    /// Moves the first `length` bytes to `record`.
    pub(super) fn take(&mut self, length: usize, record: &mut Vec<u8>) {
        record.extend_from_slice(&self.bytes[..length]);
        self.bytes.drain(..length);
        self.bytes.shrink_to(2 * FULL_RECORD_BYTES);
        for position in [&mut self.boundary, &mut self.previous_start, &mut self.last_start] {
            *position = position.saturating_sub(length);
        }
        if self.bytes.is_empty() {
            self.unpaired = 0;
        }
    }
}

#[cold]
fn too_large(bytes: usize, max_bytes: usize) -> Error {
    let message = format!("a row of {bytes} bytes exceeds the limit of {max_bytes} for a record");
    Error::new(SqlState::ProgramLimitExceeded, message)
        .with_hint("select fewer columns, or raise processing.maxRecordBytes")
}
