//! Whether this operator may act now: whether the lease still names it.
//!
//! The lease's keeper ([`crate::lease`]) tells when another operator has taken the lease, but only after it has spoken
//! to the API server, some seconds later. In that time another operator may lead already. So each pass looks by itself, unless somebody looked a moment ago, and looks again before it restarts or deletes anything.

use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use k8s_openapi::api::coordination::v1::Lease;
use kube::{Api, Client};

use crate::api::ApiFailure;
use crate::config::{LEASE_NAME, OperatorConfig};

/// How long what the lease said counts: far less than a lease lasts after its holder fell silent.
const FRESH: Duration = Duration::from_secs(3);

/// The lease as this operator last saw it.
#[derive(Debug)]
pub(crate) struct Tenure {
    /// `None` if the operator leads without a lease.
    leases: Option<Api<Lease>>,
    identity: String,
    /// When the lease was last known to name this operator.
    seen: Mutex<Option<Instant>>,
    /// Held by the pass that looks before it has to.
    looking: tokio::sync::Mutex<()>,
}

impl Tenure {
    pub(crate) fn new(client: Client, config: &OperatorConfig) -> Self {
        let leases = config.leader_election.then(|| Api::namespaced(client, &config.own_namespace));
        Self {
            leases,
            identity: config.identity.clone(),
            seen: Mutex::new(None),
            looking: tokio::sync::Mutex::default(),
        }
    }

    /// Whether the lease names this operator, or did a moment ago.
    ///
    /// # Errors
    /// If nobody can say: then it may not act either.
    pub(crate) async fn holds(&self) -> Result<bool, ApiFailure> {
        let seen = *self.seen.lock().unwrap_or_else(PoisonError::into_inner);
        match seen.map(|at| at.elapsed()).filter(|age| *age < FRESH) {
            None => self.holds_now().await,
            Some(age) if age < FRESH / 2 => Ok(true),
            // One pass looks early and the others go on: else all that begin while a busy API server answers would ask.
            Some(_) => match self.looking.try_lock() {
                Ok(_looking) => self.holds_now().await,
                Err(_) => Ok(true),
            },
        }
    }

    /// Whether the lease names this operator: asked before something is disturbed, as a pass may take long.
    ///
    /// # Errors
    /// As [`Self::holds`].
    pub(crate) async fn holds_now(&self) -> Result<bool, ApiFailure> {
        let Some(leases) = &self.leases else { return Ok(true) };
        let now = Instant::now();
        let lease = leases.get_opt(LEASE_NAME).await;
        let lease = lease.map_err(|e| ApiFailure::new(format!("read Lease {LEASE_NAME}"), e))?;
        let holder = lease.and_then(|lease| lease.spec?.holder_identity);
        let holds = holder.as_deref() == Some(self.identity.as_str());
        // As of before the question: the answer may have taken its time.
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
        Tenure::new(ctx.client.clone(), &config).holds().await.unwrap()
    }

    #[tokio::test]
    async fn only_whom_the_lease_names_may_act() {
        assert!(holds(Some("test")).await);
        assert!(!holds(Some("another")).await);
        assert!(!holds(None).await);
    }

    #[tokio::test]
    async fn whoever_is_about_to_act_looks_again() {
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
        let tenure = Tenure::new(ctx.client.clone(), &config);
        assert!(tenure.holds().await.unwrap());
        hold("another");
        let ctx = crate::context::Context { tenure, ..ctx };
        assert!(ctx.may_act("shop").await.unwrap().is_err(), "another operator leads");
    }

    #[tokio::test]
    async fn an_answer_that_is_getting_old_is_checked() {
        let (_api, ctx) = FakeApi::start().await;
        let config = OperatorConfig { leader_election: true, ..ctx.config.clone() };
        let tenure = Tenure::new(ctx.client.clone(), &config);
        *tenure.seen.lock().unwrap() = Instant::now().checked_sub(FRESH / 2);
        assert!(!tenure.holds().await.unwrap(), "there is no lease");
        let _another_pass = tenure.looking.try_lock().unwrap();
        *tenure.seen.lock().unwrap() = Instant::now().checked_sub(FRESH);
        assert!(!tenure.holds().await.unwrap(), "an expired lease has no holder");
    }

    #[tokio::test]
    async fn without_election_there_is_nothing_to_ask() {
        let (_, ctx) = FakeApi::start().await;
        assert!(ctx.tenure.holds().await.unwrap());
    }
}
