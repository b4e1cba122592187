//! A limit on bytes per second, for transfers that are too large to split (KIP-956).

use std::time::Duration;

use parking_lot::Mutex;

/// The most unused time that a later burst may use.
const MAX_CREDIT_MS: f64 = 1_000.0;

/// Lets a transfer start once the earlier ones are paid for.
#[derive(Debug, Default)]
pub(super) struct Pacer {
    /// The monotonic time at which all transfers are paid for.
    paid_ms: Mutex<f64>,
}

impl Pacer {
    /// Returns the time until the next transfer may start.
    pub(super) fn delay(&self, now_ms: u64) -> Duration {
        Duration::from_millis((*self.paid_ms.lock() as u64).saturating_sub(now_ms))
    }

    pub(super) fn charge(&self, bytes: u64, bytes_per_second: i64, now_ms: u64) {
        let mut paid_ms = self.paid_ms.lock();
        let start_ms = paid_ms.max(now_ms as f64 - MAX_CREDIT_MS);
        *paid_ms = start_ms + bytes as f64 * 1_000.0 / bytes_per_second.max(1) as f64;
    }

    /// Forgives the debt beyond one transfer of `max_bytes`, so that a higher limit applies immediately.
    pub(super) fn limit_debt(&self, max_bytes: u64, bytes_per_second: i64, now_ms: u64) {
        let max_ms = max_bytes as f64 * 1_000.0 / bytes_per_second.max(1) as f64;
        let mut paid_ms = self.paid_ms.lock();
        *paid_ms = paid_ms.min(now_ms as f64 + max_ms);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn next_transfer_waits_for_the_previous_ones() {
        let pacer = Pacer::default();
        pacer.charge(3_000, 1_000, 10_000);
        assert_eq!(pacer.delay(10_000), Duration::from_secs(2));
        assert_eq!(pacer.delay(12_000), Duration::ZERO);
        pacer.limit_debt(3_000, i64::MAX, 10_000);
        assert_eq!(pacer.delay(10_000), Duration::ZERO);
    }
}
