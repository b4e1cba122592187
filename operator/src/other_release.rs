//! Whether the operator that leads belongs to another release of the chart.
//!
//! The operators of one namespace share a lease, so that old and new pods of a release never both act during an upgrade. Two releases
//! there share it too: then one of them waits for as long as the other is there, and nobody looks after its objects.

use std::convert::Infallible;
use std::time::Duration;

use k8s_openapi::api::coordination::v1::Lease;
use kube::{Api, Client};

use crate::config::{LEASE_NAME, OperatorConfig};

/// How often to look who leads.
const LOOK: Duration = Duration::from_secs(30);

/// Says so in the log, once for each leader, for as long as this operator waits.
pub(crate) async fn warn(client: Client, config: &OperatorConfig) -> Infallible {
    let namespace = &config.own_namespace;
    let leases = Api::<Lease>::namespaced(client, namespace);
    let mut known = None;
    loop {
        let lease = leases.get_opt(LEASE_NAME).await.ok().flatten();
        let leader = lease.and_then(|lease| lease.spec?.holder_identity);
        if leader != known
            && let Some(leader) = leader.as_deref().filter(|l| is_another(&config.identity, l))
        {
            tracing::warn!(
                namespace,
                leader,
                "an operator of another release is the leader, so this one is idle: install each \
                 release into a separate namespace"
            );
        }
        known = leader;
        tokio::time::sleep(LOOK).await;
    }
}

/// Whether two pods belong to different Deployments.
fn is_another(pod: &str, leader: &str) -> bool {
    let (own, leading) = (deployment(pod), deployment(leader));
    own.is_some() && leading.is_some() && own != leading
}

/// The name of a pod's Deployment: what comes before the hash of the template and the pod's own five characters.
fn deployment(pod: &str) -> Option<&str> {
    pod.rsplitn(3, '-').nth(2)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_upgrade_is_no_other_release() {
        assert!(!is_another("a-vltava-6d5f9c-x2k4j", "a-vltava-7bfc9d-q8wlz"));
        assert!(is_another("a-vltava-6d5f9c-x2k4j", "b-vltava-6d5f9c-q8wlz"));
        assert!(!is_another("laptop", "a-vltava-6d5f9c-x2k4j"), "it was started by hand");
    }
}
