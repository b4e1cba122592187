//! Step one: reads the connector's Connect.

use crds::Reason;
use crds::connect::resource::Connect;
use crds::connector::resource::Connector;
use kube::ResourceExt as _;

use super::permissions::is_sink;
use crate::clients::connect_rest::ConnectRest;
use crate::cluster_info::recovery::RECOVERY_ID_KEY;
use crate::controllers::user::worker::{Kind, WorkerAuth};
use crate::kubernetes::{Health, KubeError, api};
use crate::names::connect::group_id;
use crate::reconciler::Context;
use crate::reconciler::references::ResolvedCluster;

pub(crate) async fn dereference(
    object: &Connector,
    ctx: &Context,
) -> Result<Option<Connect>, KubeError> {
    let Some(name) = object.connect_name() else { return Ok(None) };
    api::get(&ctx.client, &object.namespace().unwrap_or_default(), &name).await
}

/// Returns a client for a Connect's workers, and the User that the workers authenticate as.
pub(super) async fn workers(
    connect: &Connect,
    ctx: &Context,
) -> Result<(ConnectRest, WorkerAuth), KubeError> {
    let namespace = connect.namespace().unwrap_or_default();
    let name = connect.name_any();
    let auth =
        WorkerAuth::read(ctx, Kind::Connect, &namespace, &name, &connect.spec.cluster_ref.name)
            .await?;
    let url = connect.status.as_ref().and_then(|status| status.url.as_deref());
    let is_https_only = url.is_some_and(|url| url.starts_with("https:"));
    Ok((ctx.connect.with_login(auth.https(ctx).await?, is_https_only), auth))
}

pub(super) async fn cluster(
    connect: &Connect,
    ctx: &Context,
) -> Result<Option<ResolvedCluster>, KubeError> {
    let namespace = connect.namespace().unwrap_or_default();
    ResolvedCluster::get(ctx, &namespace, &connect.spec.cluster_ref.name).await
}

/// Returns whether the Connect's cluster was recovered from an archive, or has failed over.
pub(super) fn is_recovered(connect: &Connect, cluster: Option<&ResolvedCluster>) -> bool {
    connect.spec.config.contains_key(RECOVERY_ID_KEY)
        || cluster
            .is_some_and(|cluster| cluster.recovery_point.is_some() || cluster.failover.is_some())
}

/// Returns a health status if the connector cannot work with its Connect's RemoteCluster.
pub(super) fn remote_problem(
    object: &Connector,
    cluster: Option<&ResolvedCluster>,
) -> Option<Health> {
    if !is_sink(object) {
        return None;
    }
    let cluster = cluster?;
    // A sink's group is derived from its name.
    let is_renamed = object.spec.connector_name.is_some();
    let field = if is_renamed { "spec.connectorName" } else { "metadata.name" };
    let prefix_check = cluster.check_prefix(field, object.kafka_name());
    prefix_check.and(cluster.check_autoscaling(object.spec.autoscaling.as_ref())).err()
}

/// Returns a health status if an older Connector of the same Connect has the same `connectorName`.
pub(super) async fn name_conflict(
    object: &Connector,
    ctx: &Context,
) -> Result<Option<Health>, KubeError> {
    let (Some(name), Some(connect)) = (&object.spec.connector_name, &object.spec.connect_ref)
    else {
        return Ok(None);
    };
    let age = (object.creation_timestamp().map(|time| time.0), object.name_any());
    let mut older = None;
    api::for_each::<Connector>(&ctx.client, &object.namespace().unwrap_or_default(), |other| {
        let spec = &other.data["spec"];
        if spec["connectorName"] == name.as_str()
            && spec["connectRef"]["name"] == connect.name.as_str()
            && (other.creation_timestamp().map(|time| time.0), other.name_any()) < age
        {
            older = Some(other.name_any());
        }
    })
    .await?;
    Ok(older.map(|older| {
        let text = format!(
            "Connector {older} is older and manages the same connector {name}; delete one of the two"
        );
        Health::stalled(Reason::Conflict, text)
    }))
}

/// Returns a health status if a sink's consumer group is the group of another Connect's workers.
/// Workers can protect only their own group.
pub(super) async fn group_conflict(
    object: &Connector,
    connect: &Connect,
    ctx: &Context,
) -> Result<Option<Health>, KubeError> {
    let namespace = object.namespace().unwrap_or_default();
    let name = object.name_any();
    if !is_sink(object) || name == connect.name_any() || name != object.kafka_name() {
        return Ok(None);
    }
    let other = api::get_dynamic::<Connect>(&ctx.client, &namespace, &name).await?;
    let cluster =
        other.as_ref().and_then(|other| other.data["spec"]["clusterRef"]["name"].as_str());
    if cluster != Some(connect.spec.cluster_ref.name.as_str()) {
        return Ok(None);
    }
    let group = group_id(&name);
    let text = format!("this sink and Connect {name} both need group {group}: rename one of them");
    Ok(Some(Health::stalled(Reason::Conflict, text)))
}
