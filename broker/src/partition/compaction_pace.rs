//! Slows a compaction down to `log.cleaner.io.max.bytes.per.second`.

use std::cell::Cell;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

/// Longest sleep while a run writes a segment anew: a topic that is deleted waits for it.
const LONGEST_SLEEP: Duration = Duration::from_millis(100);

/// The speed of one run.
pub(super) struct Pace<'a> {
    /// It may change while the run goes on.
    bytes_per_second: &'a dyn Fn() -> f64,
    moved: Arc<AtomicU64>,
    rate: Cell<Rate>,
}

/// A rate counts for the bytes that are moved after it was set.
#[derive(Clone, Copy)]
struct Rate {
    bytes_per_second: f64,
    since: Instant,
    moved_before: u64,
}

impl<'a> Pace<'a> {
    /// `moved` counts the bytes that the run reads and writes.
    pub(super) fn new(bytes_per_second: &'a dyn Fn() -> f64, moved: Arc<AtomicU64>) -> Self {
        let rate =
            Rate { bytes_per_second: bytes_per_second(), since: Instant::now(), moved_before: 0 };
        Self { bytes_per_second, moved, rate: Cell::new(rate) }
    }

    /// How much too early the bytes so far have been moved.
    fn ahead(&self, now: Instant) -> Duration {
        let bytes_per_second = (self.bytes_per_second)();
        let moved = self.moved.load(Ordering::Relaxed);
        if bytes_per_second != self.rate.get().bytes_per_second {
            self.rate.set(Rate { bytes_per_second, since: now, moved_before: moved });
        }
        let rate = self.rate.get();
        let seconds = (moved - rate.moved_before) as f64 / bytes_per_second.max(1.0);
        let due = Duration::try_from_secs_f64(seconds).unwrap_or(Duration::MAX);
        due.saturating_sub(now - rate.since)
    }

    /// Sleeps for a moment if the run is too fast; returns whether it was.
    pub(super) fn sleep_once(&self) -> bool {
        let ahead = self.ahead(Instant::now());
        if !ahead.is_zero() {
            std::thread::sleep(ahead.min(LONGEST_SLEEP));
        }
        !ahead.is_zero()
    }

    /// Sleeps until the run is not too fast any more.
    pub(super) fn sleep(&self, is_stopped: &dyn Fn() -> bool) {
        while !is_stopped() && self.sleep_once() {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn a_run_keeps_to_a_rate() {
        let pace = Pace::new(&|| 1_000.0, Arc::new(AtomicU64::new(3_000)));
        let start = pace.rate.get().since;
        assert_eq!(pace.ahead(start + SECOND), 2 * SECOND);
        assert_eq!(pace.ahead(start + 3 * SECOND), Duration::ZERO);
    }

    #[test]
    fn a_lower_rate_does_not_count_for_what_was_moved_before() {
        let (rate, moved) = (Cell::new(f64::MAX), Arc::new(AtomicU64::new(50_000_000_000)));
        let read_rate = || rate.get();
        let pace = Pace::new(&read_rate, Arc::clone(&moved));
        let start = pace.rate.get().since;
        assert_eq!(pace.ahead(start), Duration::ZERO);
        rate.set(1_000.0);
        assert_eq!(pace.ahead(start), Duration::ZERO);
        moved.fetch_add(2_000, Ordering::Relaxed);
        assert_eq!(pace.ahead(start), 2 * SECOND);
    }
}
