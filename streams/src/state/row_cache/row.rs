//! A row in memory.

use bytes::Bytes;

/// Memory that the allocator and the reference count add to a value.
const ALLOCATION_BYTES: usize = 32;

/// A serialized value.
#[derive(Debug)]
pub(in crate::state) enum Text {
    Absent,
    /// Counts and sums need no allocation.
    Word([u8; 8]),
    Heap(Bytes),
    /// Only the row's typed value is current. The size of the last text estimates that of the next.
    Deferred(usize),
}

impl Text {
    /// Copies `bytes`, since a view would keep its whole buffer alive.
    pub(in crate::state) fn copy(bytes: Option<&[u8]>) -> Text {
        let Some(bytes) = bytes else { return Text::Absent };
        bytes.try_into().map_or_else(|_| Text::Heap(Bytes::copy_from_slice(bytes)), Text::Word)
    }

    pub(super) fn is_absent(&self) -> bool {
        matches!(self, Text::Absent)
    }

    pub(super) fn heap_bytes(&self) -> usize {
        match self {
            Text::Heap(bytes) => ALLOCATION_BYTES + bytes.len(),
            Text::Deferred(bytes) => *bytes,
            _ => 0,
        }
    }
}

#[derive(Debug)]
pub(super) struct Row {
    pub text: Text,
    pub timestamp_ms: i64,
    /// The cache's clock at the last use.
    pub used: u64,
    /// Index of the typed value.
    pub typed: Option<u32>,
    /// Reads that had to parse the text.
    pub parses: u8,
    /// Whether the row has changed since the last commit.
    pub is_dirty: bool,
    /// Whether the engine may have a value for the key.
    pub may_be_stored: bool,
}

impl Row {
    /// Returns whether a scan needs the row, as a result or to hide the engine's value.
    pub(super) fn affects_scans(&self) -> bool {
        self.may_be_stored || !self.text.is_absent()
    }
}
