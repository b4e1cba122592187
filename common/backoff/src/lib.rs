//! Exponential backoff for retry loops.
//!
//! [`Backoff`] computes delays and the caller sleeps. It uses no clock and no randomness, so it is
//! also suitable for deterministic state machines. Apply [`jitter`] where many callers fail
//! together.

use std::ops::Range;
use std::time::Duration;

/// A delay that doubles after each failure, up to a maximum.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Backoff {
    first: Duration,
    max: Duration,
    retries: u32,
}

impl Backoff {
    /// Creates a backoff that starts at `first`. No delay exceeds `max`, even if `first` does.
    pub const fn new(first: Duration, max: Duration) -> Self {
        Self { first, max, retries: 0 }
    }

    /// Like [`Backoff::new`], in milliseconds.
    pub const fn from_millis(first: u64, max: u64) -> Self {
        Self::new(Duration::from_millis(first), Duration::from_millis(max))
    }

    /// Returns the delay after `retries` earlier retries, for callers that keep their own count.
    pub fn delay(&self, retries: u32) -> Duration {
        self.first.saturating_mul(2_u32.saturating_pow(retries)).min(self.max)
    }

    /// Records a failure and returns the delay before the next attempt.
    pub fn next_delay(&mut self) -> Duration {
        let delay = self.delay(self.retries);
        self.retries = self.retries.saturating_add(1);
        delay
    }

    /// Restarts from the first delay.
    pub fn reset(&mut self) {
        self.retries = 0;
    }
}

/// Multiplies `delay` by a random factor. For example, `0.8..1.2` gives ±20%.
///
/// # Panics
/// If the result is negative or overflows a [`Duration`].
pub fn jitter(delay: Duration, factors: Range<f64>) -> Duration {
    delay.mul_f64(factors.start + (factors.end - factors.start) * fastrand::f64())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn doubles_up_to_the_maximum_until_reset() {
        let mut backoff = Backoff::from_millis(100, 500);
        assert_eq!([(); 5].map(|()| backoff.next_delay().as_millis()), [100, 200, 400, 500, 500]);
        assert_eq!(backoff.delay(u32::MAX).as_millis(), 500);
        backoff.reset();
        assert_eq!(backoff.next_delay().as_millis(), 100);
        assert_eq!(Backoff::from_millis(100, 50).delay(0).as_millis(), 50);
    }
}
