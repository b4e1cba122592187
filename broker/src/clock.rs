//! [`Clock`]: this node's time source.

use std::time::{Instant, SystemTime, UNIX_EPOCH};

/// A time source that simulations can replace.
pub(crate) trait Clock: Send + Sync + std::fmt::Debug {
    /// Returns Unix time in milliseconds. May jump.
    fn now_ms(&self) -> i64;
    /// Returns monotonic time in milliseconds, for timeouts.
    fn monotonic_ms(&self) -> u64;
}

#[derive(Debug)]
pub(crate) struct SystemClock(Instant);

impl SystemClock {
    pub(crate) fn new() -> Self {
        Self(Instant::now())
    }
}

impl Clock for SystemClock {
    fn now_ms(&self) -> i64 {
        // A clock before 1970 is a clock that was never set.
        SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_millis() as i64)
    }

    fn monotonic_ms(&self) -> u64 {
        self.0.elapsed().as_millis() as u64
    }
}
