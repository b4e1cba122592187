//! Leader election. An operator that loses the lease exits, since running reconciles cannot be
//! recalled. One that cannot reach the API server stays leader until another takes over, which is
//! safe because [`crate::leader_election::lease_check`] checks before acting.

mod election;
pub(crate) mod installation;
pub(crate) mod lease_check;
pub(crate) mod other_release;

use std::time::{Duration, Instant};

use k8s_openapi::api::coordination::v1::{Lease, LeaseSpec};
use k8s_openapi::jiff::Timestamp;
use kube::api::{ObjectMeta, PostParams};
use kube::{Api, Client};
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use self::election::{Election, Step};
use crate::config::{LEASE_NAME, OperatorConfig};

/// Interval for renewing or polling the lease.
const RETRY_PERIOD: Duration = Duration::from_secs(2);
/// Maximum attempts after write conflicts.
const MAX_ATTEMPTS: usize = 3;

/// A failure to acquire or keep leadership.
#[derive(Debug, thiserror::Error)]
pub enum LeaseError {
    /// The lease could not be created or read.
    #[error("failed to use the lease {LEASE_NAME}")]
    Lease(#[source] Box<kube::Error>),
    /// Another operator acquired the lease.
    #[error("lost the lease {LEASE_NAME} to another operator")]
    Lost,
}

/// A handle to this operator's leader election.
#[derive(Debug)]
pub(crate) struct Leadership {
    state: watch::Receiver<bool>,
    task: JoinHandle<()>,
}

impl Leadership {
    /// Starts competing for the lease.
    pub(crate) async fn start(client: Client, config: &OperatorConfig) -> Result<Self, LeaseError> {
        let mut candidate = Candidate {
            leases: Api::namespaced(client, &config.own_namespace),
            election: Election::new(&config.identity),
            is_leader: false,
        };
        candidate.poll().await.map_err(|e| LeaseError::Lease(Box::new(e)))?;
        let (sender, state) = watch::channel(candidate.is_leader);
        let task = tokio::spawn(candidate.run(sender));
        Ok(Self { state, task })
    }

    /// Waits until this operator leads; `Ok(false)` if it was told to stop first.
    pub(crate) async fn acquired(&mut self, stop: &CancellationToken) -> Result<bool, LeaseError> {
        tokio::select! {
            () = stop.cancelled() => Ok(false),
            result = self.state.wait_for(|is_leader| *is_leader) => match result {
                Ok(_) => Ok(true),
                Err(_) => Err(LeaseError::Lost),
            },
        }
    }

    /// Completes when leadership is lost.
    pub(crate) async fn lost(&mut self) -> LeaseError {
        let _ = self.state.wait_for(|is_leader| !*is_leader).await;
        LeaseError::Lost
    }

    /// Releases the lease, so that a successor need not wait for it to expire.
    pub(crate) async fn release(self) {
        drop(self.state);
        if let Err(error) = self.task.await {
            tracing::warn!(%error, "the lease task failed");
        }
    }
}

/// An operator that holds the lease or tries to.
struct Candidate {
    leases: Api<Lease>,
    election: Election,
    is_leader: bool,
}

impl Candidate {
    /// Polls the lease until all receivers are dropped.
    async fn run(mut self, is_leader: watch::Sender<bool>) {
        loop {
            tokio::select! {
                () = is_leader.closed() => break,
                () = tokio::time::sleep(RETRY_PERIOD) => {}
            }
            if let Err(error) = self.poll().await {
                self.election.reset_expiry();
                tracing::warn!(%error, "failed to use the lease {LEASE_NAME}");
            }
            is_leader.send_if_modified(|before| {
                std::mem::replace(before, self.is_leader) != self.is_leader
            });
        }
        if self.is_leader
            && let Err(error) = self.release().await
        {
            tracing::warn!(%error, "failed to release the lease");
        }
    }

    /// Acquires or renews the lease if possible. An API failure leaves the state unchanged.
    async fn poll(&mut self) -> Result<(), kube::Error> {
        for _ in 0..MAX_ATTEMPTS {
            let found = self.leases.get_opt(LEASE_NAME).await?;
            let spec = found.as_ref().and_then(|lease| lease.spec.clone()).unwrap_or_default();
            let Step::Hold(spec) = self.election.poll(&spec, Instant::now(), Timestamp::now())
            else {
                self.is_leader = false;
                return Ok(());
            };
            if self.write(found, *spec).await? {
                self.is_leader = true;
                return Ok(());
            }
        }
        Ok(())
    }

    /// Writes the lease. Returns `false` on a conflict.
    async fn write(&self, found: Option<Lease>, spec: LeaseSpec) -> Result<bool, kube::Error> {
        let params = PostParams::default();
        let written = match found {
            // The resource version guards against concurrent writes.
            Some(lease) => {
                let lease = Lease { spec: Some(spec), ..lease };
                self.leases.replace(LEASE_NAME, &params, &lease).await
            }
            None => {
                let name = Some(LEASE_NAME.to_owned());
                let metadata = ObjectMeta { name, ..ObjectMeta::default() };
                self.leases.create(&params, &Lease { metadata, spec: Some(spec) }).await
            }
        };
        match written {
            Ok(_) => Ok(true),
            Err(kube::Error::Api(status)) if matches!(status.code, 404 | 409) => Ok(false),
            Err(error) => Err(error),
        }
    }

    async fn release(&self) -> Result<(), kube::Error> {
        let Some(lease) = self.leases.get_opt(LEASE_NAME).await? else { return Ok(()) };
        let spec = lease.spec.clone().unwrap_or_default();
        if self.election.holds(&spec) {
            self.write(Some(lease), Election::released(&spec)).await?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::testing::FakeApi;

    const PATH: &str = "/apis/coordination.k8s.io/v1/namespaces/system/leases/vltava-operator";

    async fn start(ctx: &crate::reconciler::Context) -> Leadership {
        let own_namespace = "system".to_owned();
        let config = OperatorConfig { own_namespace, ..ctx.config.clone() };
        Leadership::start(ctx.client.clone(), &config).await.unwrap()
    }

    fn holder(api: &FakeApi) -> Value {
        api.get(PATH).unwrap()["spec"]["holderIdentity"].clone()
    }

    #[tokio::test]
    async fn acquires_and_releases_free_lease() {
        let (api, ctx) = FakeApi::start().await;
        for _ in 0..2 {
            let mut leadership = start(&ctx).await;
            assert!(leadership.acquired(&CancellationToken::new()).await.unwrap());
            assert_eq!(holder(&api), "test");
            leadership.release().await;
            assert_eq!(holder(&api), Value::Null);
        }
    }

    /// By the local clock, the leader's lease expired long ago.
    #[tokio::test]
    async fn lease_is_not_taken_based_on_its_timestamp() {
        let (api, ctx) = FakeApi::start().await;
        let renewed = "2020-01-01T00:00:00.000000Z";
        let spec =
            json!({"holderIdentity": "leader", "leaseDurationSeconds": 15, "renewTime": renewed});
        let metadata =
            json!({"name": "vltava-operator", "namespace": "system", "resourceVersion": "1"});
        api.put(PATH, json!({"metadata": metadata, "spec": spec}));
        let mut leadership = start(&ctx).await;
        let stop = CancellationToken::new();
        stop.cancel();
        assert!(!leadership.acquired(&stop).await.unwrap());
        leadership.release().await;
        assert_eq!(holder(&api), "leader");
    }
}
