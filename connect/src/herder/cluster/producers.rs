//! Producers for writes that require a lease.

use std::sync::Arc;

use client::Client;
use futures_util::future::BoxFuture;
use tokio::sync::watch;

use super::{Leader, Lease, Role};
use crate::kafka::topic_log::{LeasedProducer, Permit};
use crate::tasks::overrides::patient_producer;

/// Writes source offsets.
pub(crate) fn owners_producer(client: &Client, roles: watch::Receiver<Role>) -> LeasedProducer {
    LeasedProducer::new(client, patient_producer(), move || Arc::new(roles.borrow().lease.clone()))
}

/// Writes the config topic, until another worker leads. A rebalance alone does not interrupt it.
pub(crate) fn leaders_producer(client: &Client, roles: watch::Receiver<Role>) -> LeasedProducer {
    LeasedProducer::new(client, patient_producer(), move || {
        let lease = roles.borrow().lease.clone();
        Arc::new(LeadersLease { lease, roles: roles.clone() })
    })
}

impl Permit for Lease {
    fn is_granted(&self) -> BoxFuture<'_, bool> {
        Box::pin(self.is_extended())
    }

    fn run_out(&self) -> BoxFuture<'_, ()> {
        Box::pin(Lease::run_out(self))
    }
}

/// A lease that also ends when another worker leads.
struct LeadersLease {
    lease: Lease,
    roles: watch::Receiver<Role>,
}

impl LeadersLease {
    /// Returns `None` if another worker becomes leader or this one shuts down first.
    async fn unless_deposed<T>(&self, waiting: impl Future<Output = T>) -> Option<T> {
        let mut roles = self.roles.clone();
        tokio::select! {
            biased;
            _ = roles.wait_for(|role| matches!(role.leader, Leader::At(_))) => None,
            outcome = waiting => Some(outcome),
        }
    }
}

impl Permit for LeadersLease {
    fn is_granted(&self) -> BoxFuture<'_, bool> {
        Box::pin(async { self.unless_deposed(self.lease.is_extended()).await == Some(true) })
    }

    fn run_out(&self) -> BoxFuture<'_, ()> {
        Box::pin(async { self.unless_deposed(self.lease.run_out()).await.unwrap_or_default() })
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[test]
    fn leader_write_survives_rebalance_but_not_leader_change() {
        let role = watch::Sender::new(Role::default());
        let permit = LeadersLease { lease: Lease::Unlimited, roles: role.subscribe() };
        let mut run_out = permit.run_out();
        role.send_modify(|role| role.leader = Leader::Unknown);
        assert_eq!((&mut run_out).now_or_never(), None);
        assert_eq!(permit.is_granted().now_or_never(), Some(true));
        role.send_modify(|role| role.leader = Leader::At("http://other/".to_owned()));
        assert_eq!(run_out.now_or_never(), Some(()));
        assert_eq!(permit.is_granted().now_or_never(), Some(false));
    }
}
