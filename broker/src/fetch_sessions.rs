//! State of incremental fetch sessions (KIP-227).

pub(crate) mod cache;
pub(crate) mod entries;

/// Begins a session.
pub(crate) const FIRST_EPOCH: i32 = 0;

/// Increments, wrapping around to 1.
pub(crate) fn next_id_or_epoch(number: i32) -> i32 {
    number.checked_add(1).unwrap_or(1)
}
