//! Leases that tie a producer's writes to a consumer's assignment.

use std::sync::{Arc, Weak};
use std::time::Duration;

use super::{Consumer, Shared};

/// Poll interval of a producer whose lease is uncertain.
pub(crate) const LEASE_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Permission to write until the consumer loses its partitions or closes. See [`Consumer::lease`].
#[derive(Debug, Clone)]
pub struct Lease {
    /// Weak, so that a producer does not keep a dropped consumer in its group.
    consumer: Weak<Shared>,
    losses: u64,
}

/// Current state of a lease.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LeaseState {
    Valid,
    /// No coordinator response within the session timeout. The partitions may be reassigned.
    Uncertain,
    /// Permanently revoked.
    Ended,
}

impl Consumer {
    /// Returns a lease for a producer ([`crate::Producer::leased`]) of records derived from this
    /// consumer. It ends when partitions are lost, but not when they are revoked, so flush before a
    /// revocation. After each [`crate::RebalanceEvent::Assigned`], create a new producer if the
    /// lease [has ended](Lease::has_ended).
    pub fn lease(&self) -> Lease {
        let losses = self.shared.state.lock().losses;
        Lease { consumer: Arc::downgrade(&self.shared), losses }
    }
}

impl Lease {
    /// Returns whether the lease has ended permanently.
    pub fn has_ended(&self) -> bool {
        self.state() == LeaseState::Ended
    }

    pub(crate) fn state(&self) -> LeaseState {
        let Some(consumer) = self.consumer.upgrade() else { return LeaseState::Ended };
        // Check membership first, so that the second check catches a concurrent loss.
        let is_member = consumer.is_member();
        if consumer.stop.is_cancelled() || consumer.state.lock().losses != self.losses {
            return LeaseState::Ended;
        }
        if is_member { LeaseState::Valid } else { LeaseState::Uncertain }
    }
}
