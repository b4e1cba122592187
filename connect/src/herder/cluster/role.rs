//! Who leads the group, and until when this worker may run what it was assigned.

use std::sync::Arc;
use std::time::Instant;

use parking_lot::Mutex;

/// A worker's right to run its connectors and tasks. Once it has ended, it stays so: what is assigned later has a new one.
#[derive(Clone, Debug)]
pub(crate) enum Lease {
    /// The worker has no group.
    Unlimited,
    /// The time before which the coordinator does not expel the worker.
    Until(Arc<Mutex<Instant>>),
}

impl Lease {
    pub(crate) fn until(end: Instant) -> Lease {
        Lease::Until(Arc::new(Mutex::new(end)))
    }

    pub(crate) fn holds(&self) -> bool {
        match self {
            Lease::Unlimited => true,
            Lease::Until(end) => {
                let end = end.lock();
                Instant::now() < *end
            }
        }
    }

    /// Moves the end, earlier or later, unless it has passed.
    pub(crate) fn set_end(&self, new: Instant) {
        if let Lease::Until(end) = self {
            let mut end = end.lock();
            if Instant::now() < *end {
                *end = new;
            }
        }
    }
}

/// The worker that writes the config topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Leader {
    /// This worker is in no generation of its group.
    Unknown,
    This,
    /// The URL of its REST API.
    At(String),
}

/// What a worker is in its group at present.
#[derive(Clone, Debug)]
pub(crate) struct Role {
    pub(crate) leader: Leader,
    pub(crate) lease: Lease,
    /// Whether requests between workers must be signed: they need not when the group's protocol is not `sessioned`.
    pub(crate) requires_signatures: bool,
}

/// That of a worker without a group.
impl Default for Role {
    fn default() -> Role {
        Role { leader: Leader::This, lease: Lease::Unlimited, requires_signatures: true }
    }
}

impl Role {
    pub(crate) fn not_joined() -> Role {
        let lease = Lease::until(Instant::now());
        Role { leader: Leader::Unknown, lease, requires_signatures: true }
    }

    pub(crate) fn leads(&self) -> bool {
        self.leader == Leader::This && self.lease.holds()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn a_lease_that_has_ended_is_not_extended() {
        let later = Instant::now() + Duration::from_secs(3600);
        let lease = Lease::until(later);
        assert!(lease.holds());
        lease.set_end(Instant::now());
        lease.set_end(later);
        assert!(!lease.holds());
    }
}
