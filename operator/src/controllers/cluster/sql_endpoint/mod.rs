//! `spec.sql`: `vltava sql-endpoint` instances, which are a [`Gateway`]. Failures here never block
//! the brokers.

mod build;
mod validate;

use crds::cluster::resource::{Cluster, ClusterStatus};
use crds::cluster::sql_endpoint::{PORT, SqlEndpoint, SqlEndpointStatus};
use kube::ResourceExt as _;

use super::gateway::{Definitions, Documents, Gateway};
use super::status::{report_component, with_note};
use crate::kubernetes::{Health, KubeError};
use crate::names::sql_endpoint as names;
use crate::reconciler::{Context, Outcome};
use crate::workload::set_state;

/// Reconciles the endpoint and adds the result to the brokers' outcome.
pub(super) async fn reconcile(
    cluster: &Cluster,
    ctx: &Context,
    definitions: &Definitions<'_>,
    outcome: Outcome<ClusterStatus>,
) -> Outcome<ClusterStatus> {
    let Outcome::Reconciled { mut health, mut status, mut requeue } = outcome else {
        return outcome;
    };
    let name = cluster.name_any();
    let gateway = Gateway {
        ctx,
        cluster,
        labels: names::labels(&name),
        name: names::common(&name),
        pod_path: "spec.sql.pod",
        noun: "instances",
    };
    let before = cluster.status.as_ref().and_then(|status| status.sql.clone());
    let may_exist = cluster.spec.sql.is_some() || before.is_some();
    let mut reported = before.unwrap_or_default();
    let result = if let Some(spec) = &cluster.spec.sql {
        deploy(&gateway, spec, definitions, &status, &mut reported).await.map(Some)
    } else {
        reported = SqlEndpointStatus::default();
        gateway.remove(may_exist).await
    };
    status.sql = None;
    if let Some(found) = result.unwrap_or_else(|failure| may_exist.then(|| failure.health())) {
        (reported.ready, reported.message) =
            report_component("SQL endpoint", &found, &mut health, &mut requeue);
        status.sql = Some(reported);
    }
    Outcome::Reconciled { health, status, requeue }
}

async fn deploy(
    gateway: &Gateway<'_>,
    spec: &SqlEndpoint,
    definitions: &Definitions<'_>,
    status: &ClusterStatus,
    reported: &mut SqlEndpointStatus,
) -> Result<Health, KubeError> {
    let cluster = gateway.cluster;
    let desired = match validate::validate(&cluster.spec, spec, status) {
        Ok(desired) => desired,
        Err(health) => return hold(gateway, status, reported, health).await,
    };
    let prepared = match gateway.prepare(status, spec.pod.as_ref(), desired.token_listener).await? {
        Ok(prepared) => prepared,
        Err(health) => return hold(gateway, status, reported, health).await,
    };
    let mut resources = Documents::default();
    let note = gateway.append_definitions(definitions, &mut resources).await?;

    let namespace = cluster.namespace().unwrap_or_default();
    let address = prepared.login.as_ref().map(|_| names::address(&cluster.name_any(), &namespace));
    let ready = Health::ready(match &address {
        Some(address) => format!("connect to {address} with TLS"),
        None => format!(
            "connect through `kubectl port-forward pod/{}-0 {PORT}`; a Service needs the security \
             mode required",
            gateway.name
        ),
    });
    let ready = with_note(note, ready);
    let children = build::build(gateway, (spec, &desired), &prepared, resources);
    let (health, set) = gateway.apply(&prepared, children, ready).await?;
    reported.address = address;
    reported.ready_replicas = set_state(&set).ready;
    Ok(health)
}

/// Reports why the spec cannot be applied. The running endpoint stays as it is, unless it must leave
/// the network: it cannot move to loopback without a valid spec, so it is removed.
async fn hold(
    gateway: &Gateway<'_>,
    status: &ClusterStatus,
    reported: &mut SqlEndpointStatus,
    cause: Health,
) -> Result<Health, KubeError> {
    if !gateway.is_exposed_without_login(status).await? {
        return Ok(cause);
    }
    *reported = SqlEndpointStatus::default();
    Ok(gateway.remove(true).await?.unwrap_or(cause))
}
