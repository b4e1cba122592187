//! Resolves references, which are by name within the object's namespace.

use std::sync::Arc;

use crds::autoscaling::Autoscaling;
use crds::cluster::resource::Cluster;
use crds::cluster::tenant::Tenant;
use crds::{Condition, Reason};
use k8s_openapi::jiff::{SignedDuration, Timestamp};
use kube::{Resource, ResourceExt as _};

use crate::cluster_info::recovery::{hold, recovery_point};
use crate::cluster_info::{defaults, standby};
use crate::kubernetes::{Health, KubeError, api, conditions};
use crate::reconciler::remote::Remote;
use crate::reconciler::{Context, remote};

/// How long a new object's references may be missing before that is an error, since a pipeline's
/// objects are applied sequentially.
const GRACE: SignedDuration = SignedDuration::from_secs(20);

/// How long to wait for all brokers of a new cluster, so that topics are not placed on only the
/// first ones.
const INITIAL_WAIT: SignedDuration = SignedDuration::from_mins(2);

/// The Cluster or RemoteCluster that a `clusterRef` names.
#[derive(Clone, Debug)]
pub(crate) struct ResolvedCluster {
    /// The key of the operator's client. For a Cluster, it is the bootstrap address.
    pub(crate) address: String,
    /// Whether all brokers are serving and none is being changed.
    pub(crate) ready: bool,
    /// Whether any broker is serving, which suffices for dependent objects.
    pub(crate) is_serving: bool,
    pub(crate) deleting: bool,
    /// The state that keeps everything from using it, such as an unfinished recovery.
    pub(crate) hold: Option<&'static str>,
    /// The restore point that it was recovered to.
    pub(crate) recovery_point: Option<Timestamp>,
    /// Whether it is a standby or changes its role, so that its workers must not run.
    pub(crate) is_standby: bool,
    /// The number of the last failover in the history of its data.
    pub(crate) failover: Option<i64>,
    /// The reason of its `Ready` condition.
    pub(crate) reason: String,
    /// Whether it needs user action, possibly on another object.
    pub(crate) stalled: bool,
    /// The default replication factor.
    pub(crate) default_replicas: i32,
    /// For a RemoteCluster, its settings or the reason why it cannot be used.
    pub(crate) remote: Option<Result<Arc<Remote>, Health>>,
}

impl ResolvedCluster {
    pub(crate) async fn get(
        ctx: &Context,
        namespace: &str,
        name: &str,
    ) -> Result<Option<Self>, KubeError> {
        // The future holds a whole Cluster, which each of its callers would copy on the stack.
        Box::pin(Self::read(ctx, namespace, name)).await
    }

    async fn read(ctx: &Context, namespace: &str, name: &str) -> Result<Option<Self>, KubeError> {
        let found = api::get::<Cluster>(&ctx.client, namespace, name).await?;
        let Some(found) = found else { return Self::get_remote(ctx, namespace, name).await };
        let address = ctx.kafka.prepare(&ctx.client, namespace, name).await?;
        let conditions = found.status.as_ref().map_or_default(|s| s.conditions.as_slice());
        let hold = hold(&found);
        let ready = hold.is_none() && (is_running(&found) || is_stalled_intact(&found));
        let is_hibernated = found.spec.hibernate;
        Ok(Some(Self {
            address,
            ready,
            is_serving: ready || (hold.is_none() && has_serving_broker(&found, Timestamp::now())),
            deleting: api::is_deleted(&found),
            hold,
            recovery_point: recovery_point(&found),
            is_standby: standby::is_standby(&found),
            failover: standby::last_failover(&found),
            reason: if is_hibernated { "hibernated".to_owned() } else { ready_reason(conditions) },
            stalled: conditions::is_stalled(conditions),
            default_replicas: defaults::default_replication_factor(&found.spec),
            remote: None,
        }))
    }

    pub(crate) async fn get_remote(
        ctx: &Context,
        namespace: &str,
        name: &str,
    ) -> Result<Option<Self>, KubeError> {
        let Some(found) = remote::get(ctx, namespace, name).await? else { return Ok(None) };
        let remote = Box::pin(Remote::resolve(&found, ctx)).await?;
        let conditions = found.status.as_ref().map_or_default(|s| s.conditions.as_slice());
        let ready = remote.is_ok() && conditions::is_ready(conditions, found.metadata.generation);
        let host = match &remote {
            Ok(_) => None,
            Err(_) => Box::pin(remote::host(&found, ctx)).await?,
        };
        let waiting = |cause: Health| {
            let text = format!("waiting for RemoteCluster {name}: {}", cause.message());
            Health::reconciling(Reason::ClusterNotReady, text)
        };
        Ok(Some(Self {
            address: remote::client_key(&found),
            ready,
            is_serving: ready,
            deleting: api::is_deleted(&found),
            hold: None,
            recovery_point: remote.as_ref().ok().and_then(|remote| remote.recovery_point),
            is_standby: host.is_some_and(|(host, _)| standby::is_standby(&host)),
            failover: remote.as_ref().ok().and_then(|remote| remote.failover),
            reason: ready_reason(conditions),
            stalled: false,
            default_replicas: 1,
            remote: Some(remote.map(Arc::new).map_err(waiting)),
        }))
    }

    /// Returns the RemoteCluster, if this is a usable one.
    pub(crate) fn remote(&self) -> Option<&Arc<Remote>> {
        self.remote.as_ref()?.as_ref().ok()
    }

    pub(crate) fn tenant(&self) -> Option<&Tenant> {
        self.remote()?.tenant.as_ref()
    }

    /// Returns the prefix that all names must have, which is empty except for a tenant.
    pub(crate) fn prefix(&self) -> &str {
        self.tenant().map_or("", |tenant| &tenant.prefix)
    }

    /// Returns the address for workers that have no User.
    pub(crate) fn bootstrap(&self) -> &str {
        self.remote().map_or(&self.address, |remote| &remote.connection.bootstrap)
    }

    /// Checks that a tenant may use `name`, which comes from `field`.
    pub(crate) fn check_prefix(&self, field: &str, name: &str) -> Result<(), Health> {
        let prefix = self.prefix();
        if name.starts_with(prefix) {
            return Ok(());
        }
        let text = format!("{field}: {name} must begin with the tenant's prefix {prefix}");
        Err(Health::invalid_spec(text))
    }

    /// Checks that the lag is known, which comes from the metrics of Vltava's brokers.
    pub(crate) fn check_autoscaling(&self, spec: Option<&Autoscaling>) -> Result<(), Health> {
        if spec.is_none() || self.remote().is_none_or(|remote| remote.tenant.is_some()) {
            return Ok(());
        }
        let text = "spec.autoscaling is not supported with an external cluster: use KEDA";
        Err(Health::stalled(Reason::Unsupported, text))
    }
}

/// Returns whether `cluster` is a standby.
pub(crate) fn is_standby(cluster: Option<&ResolvedCluster>) -> bool {
    cluster.is_some_and(|cluster| cluster.is_standby)
}

/// Returns whether all brokers serve the current spec. A hibernated cluster is also `Ready`.
pub(crate) fn is_running(cluster: &Cluster) -> bool {
    let conditions = cluster.status.as_ref().map(|status| status.conditions.as_slice());
    !cluster.spec.hibernate
        && conditions::is_ready(conditions.unwrap_or_default(), cluster.metadata.generation)
}

/// Returns whether a change is stalled without affecting the brokers, such as a rejected resize.
fn is_stalled_intact(cluster: &Cluster) -> bool {
    cluster.status.as_ref().is_some_and(|status| {
        conditions::is_stalled(&status.conditions)
            && status.scaling.is_none()
            && status.ready_replicas >= status.replicas.max(1)
            && status.brokers.iter().all(|broker| broker.ready)
    })
}

/// Returns whether a broker is serving and the initial wait is over.
fn has_serving_broker(cluster: &Cluster, now: Timestamp) -> bool {
    let created = cluster.metadata.creation_timestamp.as_ref();
    let is_new = created.is_some_and(|created| now.duration_since(created.0) < INITIAL_WAIT);
    !is_new && cluster.status.as_ref().is_some_and(|status| status.ready_replicas > 0)
}

pub(crate) fn ready_reason(conditions: &[Condition]) -> String {
    conditions.iter().find(|c| c.type_ == "Ready").map_or_default(|c| c.reason.clone())
}

/// Returns the cluster if it exists and is ready.
pub(crate) fn cluster_ready<'a, K: Resource>(
    object: &K,
    cluster: Option<&'a ResolvedCluster>,
    name: &str,
) -> Result<&'a ResolvedCluster, Health> {
    let cluster = cluster_exists(object, cluster, name)?;
    if cluster.ready { Ok(cluster) } else { Err(unready(name, cluster, None)) }
}

/// Returns the cluster if it exists and any broker is serving.
pub(crate) fn cluster_serving<'a, K: Resource>(
    object: &K,
    cluster: Option<&'a ResolvedCluster>,
    name: &str,
) -> Result<&'a ResolvedCluster, Health> {
    let cluster = cluster_exists(object, cluster, name)?;
    if cluster.is_serving { Ok(cluster) } else { Err(unready(name, cluster, None)) }
}

/// Returns the health status for an unready cluster. `cause` describes the blocked operation.
pub(crate) fn unready(name: &str, cluster: &ResolvedCluster, cause: Option<&str>) -> Health {
    let cause = cause.map_or_default(|cause| format!("; until then: {cause}"));
    let text = format!("waiting for Cluster {name}, which is not ready: {}{cause}", cluster.reason);
    Health::reconciling(Reason::ClusterNotReady, text)
}

/// Returns the cluster if it exists, so that running workloads continue during broker restarts.
pub(crate) fn cluster_exists<'a, K: Resource>(
    object: &K,
    cluster: Option<&'a ResolvedCluster>,
    name: &str,
) -> Result<&'a ResolvedCluster, Health> {
    let Some(cluster) = cluster else {
        let namespace = object.namespace().unwrap_or_default();
        let text = format!(
            "there is no Cluster {name} in namespace {namespace}: create it or correct spec.clusterRef.name"
        );
        return Err(missing_reference(object, Reason::ClusterNotFound, text, Timestamp::now()));
    };
    if let Some(Err(health)) = &cluster.remote {
        return Err(health.clone());
    }
    if cluster.deleting {
        return Err(Health::reconciling(
            Reason::ClusterNotReady,
            format!("Cluster {name} is being deleted"),
        ));
    }
    if let Some(state) = cluster.hold {
        let text = format!("waiting for Cluster {name}, which {state}");
        return Err(Health::reconciling(Reason::ClusterNotReady, text));
    }
    Ok(cluster)
}

/// Returns the health status for a missing reference: waiting while the object is new, then
/// stalled.
pub(crate) fn missing_reference<K: Resource>(
    object: &K,
    reason: Reason,
    text: String,
    now: Timestamp,
) -> Health {
    let created = object.meta().creation_timestamp.as_ref();
    match created {
        Some(created) if now.duration_since(created.0) < GRACE => Health::reconciling(reason, text),
        _ => Health::stalled(reason, text),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crds::Topic;

    fn topic() -> Topic {
        serde_json::from_value(serde_json::json!({
            "apiVersion": crds::API_VERSION, "kind": "Topic",
            "metadata": {"name": "t", "namespace": "n", "creationTimestamp": "2026-01-01T00:00:00Z"},
            "spec": {"clusterRef": {"name": "demo"}}}))
        .unwrap()
    }

    #[test]
    fn missing_reference_stalls_only_after_grace_period() {
        let at = |text: &str| {
            missing_reference(
                &topic(),
                Reason::ClusterNotFound,
                String::new(),
                text.parse().unwrap(),
            )
        };
        assert!(matches!(at("2026-01-01T00:00:10Z"), Health::Reconciling(..)));
        assert!(matches!(at("2026-01-01T00:00:20Z"), Health::Stalled(..)));
    }

    #[test]
    fn unready_cluster_exists_but_is_not_ready() {
        let found = ResolvedCluster {
            remote: None,
            address: "a:1".into(),
            ready: false,
            is_serving: true,
            deleting: false,
            hold: None,
            recovery_point: None,
            is_standby: false,
            failover: None,
            reason: "PodsNotReady".into(),
            stalled: false,
            default_replicas: 1,
        };
        assert!(cluster_exists(&topic(), Some(&found), "demo").is_ok());
        assert!(cluster_serving(&topic(), Some(&found), "demo").is_ok());
        let health = cluster_ready(&topic(), Some(&found), "demo").unwrap_err();
        assert_eq!(
            (health.reason(), health.message()),
            (Reason::ClusterNotReady, "waiting for Cluster demo, which is not ready: PodsNotReady")
        );
    }

    #[test]
    fn one_broker_suffices_after_initial_wait() {
        let cluster = |ready: i32| -> Cluster {
            let created = "2026-01-01T00:00:00Z";
            serde_json::from_value(serde_json::json!({
                "apiVersion": crds::API_VERSION, "kind": "Cluster",
                "metadata": {"name": "demo", "creationTimestamp": created},
                "spec": {}, "status": {"readyReplicas": ready}}))
            .unwrap()
        };
        let is_serving = |ready, at: &str| has_serving_broker(&cluster(ready), at.parse().unwrap());
        assert!(!is_serving(2, "2026-01-01T00:01:00Z"));
        assert!(is_serving(2, "2026-01-01T00:02:00Z"));
        assert!(!is_serving(0, "2026-01-01T00:02:00Z"));
    }
}
