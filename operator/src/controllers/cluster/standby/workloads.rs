//! The workloads that run only on the primary.

use crds::RemoteCluster;
use crds::cluster::resource::{Cluster, ClusterStatus};
use crds::connect::resource::Connect;
use crds::streams_app::resource::StreamsApp;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use kube::api::DynamicObject;

use crate::cluster_info::standby::{client_namespaces, is_standby_status};
use crate::controllers::cluster::hibernation;
use crate::kubernetes::{KubeError, api};
use crate::names;
use crate::reconciler::{Context, Outcome};

/// Stops the canary, the REST proxy and the SQL endpoint of a standby. Returns whether they must
/// wait, which they also do while the role is unknown.
pub(crate) async fn suspend_components(
    cluster: &Cluster,
    ctx: &Context,
    outcome: &mut Outcome<ClusterStatus>,
) -> bool {
    let Outcome::Reconciled { status, .. } = outcome else { return false };
    let Some(standby) = &status.standby else { return false };
    let is_standby = is_standby_status(standby);
    if !is_standby && standby.role.is_some() {
        return false;
    }
    let before = cluster.status.clone().unwrap_or_default();
    let spec = &cluster.spec;
    status.canary = before.canary.or_else(|| spec.canary.as_ref().map(|_| Default::default()));
    status.rest_proxy =
        before.rest_proxy.or_else(|| spec.rest_proxy.as_ref().map(|_| Default::default()));
    status.sql = before.sql.or_else(|| spec.sql.as_ref().map(|_| Default::default()));
    let mut message = "runs only on the primary".to_owned();
    // A failure must not discard the status, which the other controllers act on.
    if is_standby && let Err(failure) = hibernation::stop_clients(cluster, ctx).await {
        message = format!("{message}, and is not stopped yet: {failure}");
    }
    hibernation::mark_clients_stopped(status, &message);
    true
}

/// Returns a remaining pod of the Connects and StreamsApps that use the cluster.
pub(super) async fn running_worker(
    cluster: &Cluster,
    ctx: &Context,
) -> Result<Option<String>, KubeError> {
    for namespace in client_namespaces(cluster).filter(|it| ctx.config.watches(it)) {
        let references = references(cluster, ctx, namespace).await?;
        if references.is_empty() {
            continue;
        }
        let uses_cluster = |object: &DynamicObject| {
            references.iter().any(|name| object.data["spec"]["clusterRef"]["name"] == **name)
        };
        let mut selectors = Vec::new();
        api::for_each::<Connect>(&ctx.client, namespace, |connect| {
            if uses_cluster(connect) {
                selectors.push(names::connect::labels(&connect.name_any()).query());
            }
        })
        .await?;
        api::for_each::<StreamsApp>(&ctx.client, namespace, |app| {
            if uses_cluster(app) {
                selectors.push(names::streams_app::labels(&app.name_any()).query());
            }
        })
        .await?;
        for selector in selectors {
            if let Some(pod) = api::list::<Pod>(&ctx.client, namespace, &selector).await?.first() {
                return Ok(Some(format!("{namespace}/{}", pod.name_any())));
            }
        }
    }
    Ok(None)
}

/// Returns the values of `clusterRef.name` that mean the cluster in `namespace`.
async fn references(
    cluster: &Cluster,
    ctx: &Context,
    namespace: &str,
) -> Result<Vec<String>, KubeError> {
    let name = cluster.name_any();
    let home = cluster.namespace().unwrap_or_default();
    let mut references = Vec::new();
    if cluster.tenant(namespace).is_some() {
        api::for_each::<RemoteCluster>(&ctx.client, namespace, |remote| {
            let host = &remote.data["spec"]["clusterRef"];
            if host["name"] == name && host["namespace"] == home {
                references.push(remote.name_any());
            }
        })
        .await?;
    }
    if namespace == home {
        references.push(name);
    }
    Ok(references)
}
