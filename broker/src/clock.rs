//! [`Clock`]: this node's time source.

use crate::platform::{self, Instant};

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
        platform::now_ms()
    }

    fn monotonic_ms(&self) -> u64 {
        self.0.elapsed().as_millis() as u64
    }
}
