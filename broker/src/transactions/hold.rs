//! Delays commits while a restore point is cut, so that no transaction has only some of its markers.

use std::pin::pin;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use planted_bugs::planted;
use tokio::sync::Notify;

use super::TransactionCoordinator;
use crate::clock::Clock;

const DRAIN_POLL_INTERVAL: Duration = Duration::from_millis(1);

#[derive(Debug, Default)]
pub(super) struct CommitHold {
    /// The monotonic time at which the hold expires, or 0.
    until_ms: AtomicU64,
    released: Notify,
}

impl CommitHold {
    pub(super) fn is_active(&self, monotonic_ms: u64) -> bool {
        monotonic_ms < self.until_ms.load(Ordering::SeqCst)
    }

    /// Waits until the current hold is released or expires.
    pub(super) async fn ended(&self, clock: &dyn Clock) {
        let mut released = pin!(self.released.notified());
        released.as_mut().enable();
        let left_ms = self.until_ms.load(Ordering::SeqCst).saturating_sub(clock.monotonic_ms());
        tokio::time::timeout(Duration::from_millis(left_ms), released).await.ok();
    }
}

impl TransactionCoordinator {
    /// Makes new commits wait, for at most `duration`.
    pub(crate) fn hold_commits(&self, duration: Duration) {
        let until_ms = self.inner.clock.monotonic_ms() + duration.as_millis() as u64;
        self.inner.hold.until_ms.store(until_ms, Ordering::SeqCst);
    }

    /// Waits until every earlier commit has all its markers. Returns the index and leader epoch of the
    /// partitions that are coordinated here.
    pub(crate) async fn drain_commits(&self) -> Vec<(i32, i32)> {
        self.inner.apply_image(&self.inner.image());
        let mut drained = Vec::new();
        for slot in self.inner.slots.all() {
            let is_drained = || {
                planted!(CommitsNotDrained, return true);
                slot.with(|active| !active.coordinator.is_committing()) == Ok(true)
            };
            while !is_drained() && !slot.is_resigned() {
                tokio::time::sleep(DRAIN_POLL_INTERVAL).await;
            }
            if !slot.is_resigned() {
                drained.push((slot.leadership.partition, slot.leadership.epoch));
            }
        }
        drained
    }

    /// Lets commits continue. Returns whether the hold lasted until now.
    pub(crate) fn release_commits(&self) -> bool {
        let hold = &self.inner.hold;
        let until_ms = hold.until_ms.swap(0, Ordering::SeqCst);
        hold.released.notify_waiters();
        self.inner.clock.monotonic_ms() < until_ms
    }
}
