//! [`BrokerEpoch`]: the epoch of this broker's current registration.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

/// This process's broker epoch, or -1 before registration.
#[derive(Debug)]
pub(crate) struct BrokerEpoch(AtomicI64);

impl BrokerEpoch {
    pub(crate) fn unregistered() -> Arc<Self> {
        Arc::new(Self(AtomicI64::new(-1)))
    }

    pub(crate) fn load(&self) -> i64 {
        self.0.load(Ordering::Acquire)
    }

    pub(crate) fn set(&self, epoch: i64) {
        self.0.store(epoch, Ordering::Release);
    }
}
