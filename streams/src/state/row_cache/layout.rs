//! Splits the keys of window and session rows.

use crate::state::key::rank;
use crate::store::StoreKind;
use xxhash_rust::xxh3::xxh3_64;

/// The layout of a store's row keys: a record key, and a suffix that starts with the time by which
/// the row expires.
#[derive(Clone, Copy, Debug)]
pub(super) struct Layout {
    /// 0 for a store without windows.
    suffix_bytes: usize,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Parts {
    pub key_hash: u64,
    /// The suffix, padded with zeros.
    pub suffix: u128,
}

impl Parts {
    pub(super) fn time_ms(self) -> u64 {
        (self.suffix >> u64::BITS) as u64
    }
}

impl Layout {
    pub(super) fn new(kind: StoreKind) -> Layout {
        Layout { suffix_bytes: kind.window_bytes() }
    }

    pub(super) fn has_windows(self) -> bool {
        self.suffix_bytes > 0
    }

    /// Returns the length of the record key in `row`.
    pub(super) fn key_bytes(self, row: &[u8]) -> usize {
        row.len().saturating_sub(self.suffix_bytes)
    }

    pub(super) fn time_ms(self, row: &[u8]) -> u64 {
        row[self.key_bytes(row)..].first_chunk().map_or(0, |time| u64::from_be_bytes(*time))
    }

    pub(super) fn split(self, row: &[u8]) -> Parts {
        self.split_bound(row, self.key_bytes(row))
    }

    /// Splits a bound of a scan over one record key. The bound may be a row of a longer key.
    pub(super) fn split_bound(self, bound: &[u8], key_bytes: usize) -> Parts {
        let (key, rest) = bound.split_at(key_bytes.min(bound.len()));
        let suffix = rank(rest.get(..self.suffix_bytes).unwrap_or(rest));
        Parts { key_hash: xxh3_64(key), suffix }
    }
}
