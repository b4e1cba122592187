//! A producer's leave to write what is made of a consumer's records.

use std::sync::{Arc, Weak};
use std::time::Duration;

use super::{Consumer, Shared};

/// How often a producer that may not write at the moment asks again.
pub(crate) const ASK_AGAIN: Duration = Duration::from_millis(50);

/// Lasts until the consumer loses its partitions to others, or is closed; see [`Consumer::lease`].
#[derive(Debug, Clone)]
pub struct Lease {
    /// Weak: a producer must not keep a member in its group that nobody uses.
    consumer: Weak<Shared>,
    losses: u64,
}

/// What a lease allows now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Leave {
    Granted,
    /// The partitions may be somebody else's: the coordinator has not been heard of for the session timeout.
    Doubtful,
    /// Will not be granted any more.
    Ended,
}

impl Consumer {
    /// A lease for a producer ([`crate::Producer::leased`]) that writes what is made of this consumer's records. It ends when
    /// partitions are lost, and not when they are given up in order: flush the producer before that. After each
    /// [`crate::RebalanceEvent::Assigned`] ask whether it [has ended](Lease::has_ended), and make another producer if so.
    pub fn lease(&self) -> Lease {
        let losses = self.shared.state.lock().losses;
        Lease { consumer: Arc::downgrade(&self.shared), losses }
    }
}

impl Lease {
    /// Whether nothing will be written under it any more.
    pub fn has_ended(&self) -> bool {
        self.leave() == Leave::Ended
    }

    pub(crate) fn leave(&self) -> Leave {
        let Some(consumer) = self.consumer.upgrade() else { return Leave::Ended };
        // First the membership: a loss meanwhile is noticed by the second question.
        let is_member = consumer.is_member();
        if consumer.stop.is_cancelled() || consumer.state.lock().losses != self.losses {
            return Leave::Ended;
        }
        if is_member { Leave::Granted } else { Leave::Doubtful }
    }
}
