//! The group's leader and this worker's lease.

use std::sync::Arc;
use std::time::Instant;

use connect_group::Work;
use tokio::sync::watch;

/// A worker's permission to run its connectors and tasks. An expired lease can be extended.
/// Revocation is permanent, and later assignments get a new lease.
#[derive(Clone, Debug)]
pub(crate) enum Lease {
    /// The worker has no group.
    Unlimited,
    /// The earliest time the coordinator can expel the worker, or `None` if revoked.
    Until(watch::Sender<Option<Instant>>),
}

impl Lease {
    pub(crate) fn until(end: Instant) -> Lease {
        Lease::Until(watch::Sender::new(Some(end)))
    }

    pub(crate) fn is_valid(&self) -> bool {
        match self {
            Lease::Unlimited => true,
            Lease::Until(end) => end.borrow().is_some_and(|end| Instant::now() < end),
        }
    }

    pub(crate) fn is_revoked(&self) -> bool {
        matches!(self, Lease::Until(end) if end.borrow().is_none())
    }

    /// Sets the expiry time, or revokes the lease with `None`.
    pub(crate) fn set_expiry(&self, new: Option<Instant>) {
        if let Lease::Until(end) = self {
            end.send_modify(|end| *end = end.and(new));
        }
    }

    /// Waits until the lease expires or is revoked.
    pub(crate) async fn expired(&self) {
        let Lease::Until(end) = self else { return std::future::pending().await };
        let mut changes = end.subscribe();
        loop {
            let end = *changes.borrow_and_update();
            let Some(end) = end.filter(|end| Instant::now() < *end) else { return };
            let _ = tokio::time::timeout_at(end.into(), changes.changed()).await;
        }
    }

    /// Waits until the lease is valid (`true`) or revoked (`false`).
    pub(crate) async fn wait_for_renewal(&self) -> bool {
        let Lease::Until(end) = self else { return true };
        let mut end = end.subscribe();
        let decided = end.wait_for(|end| end.is_none_or(|end| Instant::now() < end)).await;
        decided.is_ok_and(|end| end.is_some())
    }
}

/// The worker that writes the config topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Leader {
    /// This worker is not part of a generation.
    Unknown,
    This,
    /// The leader's REST URL.
    At(String),
}

#[derive(Clone, Debug)]
pub(crate) struct Role {
    pub(crate) leader: Leader,
    pub(crate) lease: Lease,
    /// Whether inter-worker requests must be signed, as under the `sessioned` protocol.
    pub(crate) requires_signatures: bool,
    /// Jobs that other workers may be running. Known only to the leader.
    pub(crate) jobs_of_others: Option<Arc<Work>>,
}

/// The role of a worker without a group.
impl Default for Role {
    fn default() -> Role {
        Role {
            leader: Leader::This,
            lease: Lease::Unlimited,
            requires_signatures: true,
            jobs_of_others: Some(Arc::default()),
        }
    }
}

impl Role {
    pub(crate) fn not_joined() -> Role {
        let lease = Lease::until(Instant::now());
        Role { leader: Leader::Unknown, lease, requires_signatures: true, jobs_of_others: None }
    }

    /// Returns whether it is certain that no other worker has a task of the connector, even one
    /// starting or stopping.
    pub(crate) fn has_no_remote_tasks(&self, connector: &str) -> bool {
        (self.jobs_of_others.as_ref()).is_some_and(|jobs| {
            !jobs.iter().any(|job| job.is_task() && job.connector() == connector)
        })
    }

    pub(crate) fn is_leader(&self) -> bool {
        self.leader == Leader::This && self.lease.is_valid()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn revoked_lease_cannot_be_extended() {
        let later = Instant::now() + Duration::from_secs(3600);
        let lease = Lease::until(later);
        assert!(lease.is_valid());
        lease.set_expiry(None);
        lease.set_expiry(Some(later));
        assert!(!lease.is_valid());
    }
}
