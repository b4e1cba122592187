//! Detects a leader that belongs to another Helm release.
//!
//! Operators in a namespace share a lease, so that old and new pods never both act during an
//! upgrade. A second release there shares it too, and its objects go unmanaged while the other
//! leads.

use std::time::Duration;

use k8s_openapi::api::coordination::v1::Lease;
use kube::{Api, Client};

use crate::config::{LEASE_NAME, OperatorConfig};

/// Interval between leader checks.
const POLL_INTERVAL: Duration = Duration::from_secs(30);

/// Logs one warning per foreign leader while this operator is on standby.
pub(crate) async fn warn(client: Client, config: &OperatorConfig) -> ! {
    let namespace = &config.own_namespace;
    let leases = Api::<Lease>::namespaced(client, namespace);
    let mut last_leader = None;
    loop {
        let lease = leases.get_opt(LEASE_NAME).await.ok().flatten();
        let leader = lease.and_then(|lease| lease.spec?.holder_identity);
        if leader != last_leader
            && let Some(leader) =
                leader.as_deref().filter(|l| is_other_deployment(&config.identity, l))
        {
            tracing::warn!(
                namespace,
                leader,
                "an operator of another release is the leader, so this one is idle: install each \
                 release into a separate namespace"
            );
        }
        last_leader = leader;
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Whether two pods belong to different Deployments.
fn is_other_deployment(pod: &str, leader: &str) -> bool {
    let own = deployment(pod);
    let leading = deployment(leader);
    own.is_some() && leading.is_some() && own != leading
}

/// Derives a Deployment's name by stripping the template hash and pod suffix.
fn deployment(pod: &str) -> Option<&str> {
    pod.rsplitn(3, '-').nth(2)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn upgrade_is_not_a_different_release() {
        assert!(!is_other_deployment("a-vltava-6d5f9c-x2k4j", "a-vltava-7bfc9d-q8wlz"));
        assert!(is_other_deployment("a-vltava-6d5f9c-x2k4j", "b-vltava-6d5f9c-q8wlz"));
        assert!(!is_other_deployment("laptop", "a-vltava-6d5f9c-x2k4j"), "it was started by hand");
    }
}
