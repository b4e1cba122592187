//! Checks that this operator still holds the lease.
//!
//! [`crate::leader_election`] takes several seconds to detect a lost lease, and another operator
//! may lead by then. Each reconcile therefore checks the lease unless a recent result is cached,
//! and checks again before restarting or deleting anything.

use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use k8s_openapi::api::coordination::v1::Lease;
use kube::{Api, Client};

use crate::config::{LEASE_NAME, OperatorConfig};
use crate::kubernetes::KubeError;

/// Cache lifetime of a lease check. Much shorter than the lease duration.
const MAX_AGE: Duration = Duration::from_secs(3);

/// The lease as this operator last saw it.
#[derive(Debug)]
pub(crate) struct LeaseCheck {
    /// `None` if the operator leads without a lease.
    leases: Option<Api<Lease>>,
    identity: String,
    /// When this operator was last known to hold the lease.
    seen: Mutex<Option<Instant>>,
    /// Held by the reconcile that refreshes the cached result early.
    refreshing: tokio::sync::Mutex<()>,
}

impl LeaseCheck {
    pub(crate) fn new(client: Client, config: &OperatorConfig) -> Self {
        let leases = config.leader_election.then(|| Api::namespaced(client, &config.own_namespace));
        Self {
            leases,
            identity: config.identity.clone(),
            seen: Mutex::new(None),
            refreshing: tokio::sync::Mutex::default(),
        }
    }

    /// Returns whether this operator holds the lease, using a recent result if available.
    ///
    /// # Errors
    /// If the lease cannot be read. The operator must not act in that case.
    pub(crate) async fn holds(&self) -> Result<bool, KubeError> {
        let seen = *self.seen.lock().unwrap_or_else(PoisonError::into_inner);
        match seen.map(|at| at.elapsed()).filter(|age| *age < MAX_AGE) {
            None => self.holds_now().await,
            Some(age) if age < MAX_AGE / 2 => Ok(true),
            // One reconcile refreshes early while the others proceed. Otherwise they would all
            // query a slow API server concurrently.
            Some(_) => match self.refreshing.try_lock() {
                Ok(_guard) => self.holds_now().await,
                Err(_) => Ok(true),
            },
        }
    }

    /// Checks the lease without the cache. Call before disruptive actions, as a reconcile can be
    /// slow.
    ///
    /// # Errors
    /// As [`Self::holds`].
    pub(crate) async fn holds_now(&self) -> Result<bool, KubeError> {
        let Some(leases) = &self.leases else { return Ok(true) };
        let now = Instant::now();
        let lease = leases.get_opt(LEASE_NAME).await;
        let lease = lease.map_err(|e| KubeError::new(format!("read Lease {LEASE_NAME}"), e))?;
        let holder = lease.and_then(|lease| lease.spec?.holder_identity);
        let holds = holder.as_deref() == Some(self.identity.as_str());
        // Use the time of the request, because the response may have been delayed.
        *self.seen.lock().unwrap_or_else(PoisonError::into_inner) = holds.then_some(now);
        Ok(holds)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::testing::FakeApi;

    const PATH: &str = "/apis/coordination.k8s.io/v1/namespaces/system/leases/vltava-operator";

    async fn holds(lease: Option<&str>) -> bool {
        let (api, ctx) = FakeApi::start().await;
        let config = OperatorConfig {
            leader_election: true,
            own_namespace: "system".into(),
            ..ctx.config.clone()
        };
        if let Some(holder) = lease {
            let spec = json!({"holderIdentity": holder});
            api.put(PATH, json!({"metadata": {"name": "vltava-operator"}, "spec": spec}));
        }
        LeaseCheck::new(ctx.client.clone(), &config).holds().await.unwrap()
    }

    #[tokio::test]
    async fn only_lease_holder_may_act() {
        assert!(holds(Some("test")).await);
        assert!(!holds(Some("another")).await);
        assert!(!holds(None).await);
    }

    #[tokio::test]
    async fn rechecks_lease_before_acting() {
        let (api, ctx) = FakeApi::start().await;
        let config = OperatorConfig {
            leader_election: true,
            own_namespace: "system".into(),
            ..ctx.config.clone()
        };
        let hold = |holder: &str| {
            let spec = json!({"holderIdentity": holder});
            api.put(PATH, json!({"metadata": {"name": "vltava-operator"}, "spec": spec}));
        };
        hold("test");
        let lease_check = LeaseCheck::new(ctx.client.clone(), &config);
        assert!(lease_check.holds().await.unwrap());
        hold("another");
        let ctx = crate::reconciler::Context { lease_check, ..ctx };
        assert!(
            ctx.check_namespace_managed("shop").await.unwrap().is_err(),
            "another operator leads"
        );
    }

    #[tokio::test]
    async fn refreshes_aging_result() {
        let (_api, ctx) = FakeApi::start().await;
        let config = OperatorConfig { leader_election: true, ..ctx.config.clone() };
        let lease_check = LeaseCheck::new(ctx.client.clone(), &config);
        *lease_check.seen.lock().unwrap() = Instant::now().checked_sub(MAX_AGE / 2);
        assert!(!lease_check.holds().await.unwrap(), "there is no lease");
        let _another_pass = lease_check.refreshing.try_lock().unwrap();
        *lease_check.seen.lock().unwrap() = Instant::now().checked_sub(MAX_AGE);
        assert!(!lease_check.holds().await.unwrap(), "an expired lease has no holder");
    }

    #[tokio::test]
    async fn skips_check_without_leader_election() {
        let (_, ctx) = FakeApi::start().await;
        assert!(ctx.lease_check.holds().await.unwrap());
    }
}
