//! The role of a Cluster with `spec.standby`, as its status records it. No I/O.

use std::collections::BTreeSet;

use crds::cluster::resource::Cluster;
use crds::cluster::standby::{ClusterRole, StandbyStatus};
use k8s_openapi::jiff::{SignedDuration, Timestamp};

/// Time after the start of a promotion in which the workers of the region get their Users.
const WORKER_START_TIME: SignedDuration = SignedDuration::from_mins(5);

pub(crate) fn status(cluster: &Cluster) -> Option<&StandbyStatus> {
    cluster.status.as_ref()?.standby.as_ref()
}

/// Describes the state of a Cluster that is not known to be the primary.
pub(crate) fn hold(cluster: &Cluster) -> Option<&'static str> {
    const UNKNOWN: &str = "has yet to report whether it is the primary";
    let Some(status) = status(cluster) else {
        return (cluster.spec.standby.is_some() && !has_started(cluster)).then_some(UNKNOWN);
    };
    match status.role {
        None => Some(UNKNOWN),
        Some(ClusterRole::Primary) if status.demotion_start_time.is_none() => None,
        Some(ClusterRole::Primary | ClusterRole::Demoting) => Some("is being demoted"),
        Some(ClusterRole::Promoting) => Some("is being promoted"),
        Some(_) => Some("is a standby"),
    }
}

/// Returns whether a Cluster is known to be a standby, or to change its role. Its workloads must not
/// run then, and the other region manages its topics and users.
pub(crate) fn is_standby(cluster: &Cluster) -> bool {
    status(cluster).is_some_and(is_standby_status)
}

/// Like [`is_standby`], for a status that is not stored yet.
pub(crate) fn is_standby_status(status: &StandbyStatus) -> bool {
    status.demotion_start_time.is_some()
        || status.role.is_some_and(|role| role != ClusterRole::Primary)
}

/// Returns the number of the last failover in the history of a Cluster's data. Offsets from before
/// it may have been used again.
pub(crate) fn last_failover(cluster: &Cluster) -> Option<i64> {
    status(cluster)?.last_promotion.as_ref()?.last_failover
}

/// Returns whether a Cluster may still lack the Users of workers whose principals it has mirrored.
pub(crate) fn is_newly_promoted(cluster: &Cluster, now: Timestamp) -> bool {
    let promotion = status(cluster).and_then(|status| status.last_promotion.as_ref());
    let time = promotion.filter(|it| it.number > 0).and_then(|it| it.time.as_ref());
    time.is_some_and(|time| now.duration_since(time.0) < WORKER_START_TIME)
}

/// Returns whether a broker of the Cluster has been ready.
pub(crate) fn has_started(cluster: &Cluster) -> bool {
    cluster.status.as_ref().is_some_and(|it| it.ready_replicas > 0 || it.version.is_some())
}

/// Returns the namespaces whose resources may use a Cluster.
pub(crate) fn client_namespaces(cluster: &Cluster) -> impl Iterator<Item = &String> {
    let others = cluster.spec.security.iter().flat_map(|security| {
        let tenants = security.tenants.iter().map(|tenant| &tenant.namespace);
        security.user_namespaces.iter().chain(tenants)
    });
    let all: BTreeSet<_> = cluster.metadata.namespace.iter().chain(others).collect();
    all.into_iter()
}
