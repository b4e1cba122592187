//! Per-object exponential backoff for failed reconciles.

use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

const BASE: Duration = Duration::from_millis(500);
const MAX: Duration = Duration::from_secs(60);
/// Maximum number of tracked objects. Others retry with the initial delay.
const MAX_OBJECTS: usize = 100_000;

/// Consecutive failures by object UID.
#[derive(Debug, Default)]
pub(crate) struct Backoff(Mutex<HashMap<String, u32>>);

impl Backoff {
    /// Records a failure. Returns the consecutive failure count and the delay, with up to 25%
    /// jitter.
    pub(crate) fn record_failure(&self, uid: &str) -> (u32, Duration) {
        let failures = self.count(uid);
        let wait = backoff::Backoff::new(BASE, MAX).delay(failures - 1);
        (failures, backoff::jitter(wait, 1.0..1.25))
    }

    pub(crate) fn record_success(&self, uid: &str) {
        self.lock().remove(uid);
    }

    fn count(&self, uid: &str) -> u32 {
        let mut map = self.lock();
        if let Some(failures) = map.get_mut(uid) {
            *failures = failures.saturating_add(1);
            return *failures;
        }
        if map.len() < MAX_OBJECTS {
            map.insert(uid.to_owned(), 1);
        }
        1
    }

    /// Ignores poisoning, which at worst leaves a wrong count.
    fn lock(&self) -> MutexGuard<'_, HashMap<String, u32>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delay_grows_to_limit_and_resets() {
        let backoff = Backoff::default();
        let (_, first) = backoff.record_failure("a");
        let (_, second) = backoff.record_failure("a");
        assert!(first < second);
        let last = (0..100).map(|_| backoff.record_failure("a").1).last().unwrap();
        assert!(last >= MAX && last <= MAX.mul_f64(1.25));
        assert_eq!(backoff.record_failure("b").0, 1);
        backoff.record_success("a");
        assert_eq!(backoff.record_failure("a").0, 1);
    }
}
