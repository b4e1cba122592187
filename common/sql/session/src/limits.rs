//! The limits of an engine.

use std::time::Duration;

/// The resources that queries may use. An error names the limit that a query exceeds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// The rows, groups and keys that one query holds at a time.
    pub memory_bytes: usize,
    /// The duration of one query, including the time that it waits for its client. It does not
    /// apply to `SUBSCRIBE`.
    pub timeout: Option<Duration>,
    /// The approximate size of one result. It does not apply to `SUBSCRIBE`.
    pub result_bytes: Option<u64>,
    /// The queries and subscriptions that one user runs concurrently.
    pub queries_per_user: usize,
    /// The same for all users together.
    pub queries: usize,
    /// The indexes for key lookups, of all users together.
    pub index_memory_bytes: usize,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            memory_bytes: 128 << 20,
            timeout: Some(Duration::from_mins(5)),
            result_bytes: Some(1 << 30),
            queries_per_user: 8,
            queries: 16,
            index_memory_bytes: 256 << 20,
        }
    }
}
