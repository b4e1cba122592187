//! `spec.hibernate`: stops a cluster's pods and keeps all other objects.
//!
//! No code is needed to wake a cluster, because an ordinary reconcile reverts the scaling.

use crds::Reason;
use crds::cluster::resource::{Cluster, ClusterStatus};
use k8s_openapi::api::apps::v1::StatefulSet;
use kube::{Resource as _, ResourceExt as _};

use super::dereference::Live;
use super::{POLL_INTERVAL, RESYNC_INTERVAL, status};
use crate::cluster_info::members::POOL;
use crate::controllers::rollout;
use crate::kubernetes::labels::Labels;
use crate::kubernetes::{Health, KubeError, api};
use crate::names::cluster as names;
use crate::reconciler::{Context, Outcome};

/// Returns whether the brokers are stopped or may stop now. An operation in progress finishes
/// first. A terminating claim would be deleted with its pod.
pub(super) fn may_stop(live: &Live) -> bool {
    let is_stopped =
        |set: &StatefulSet| set.spec.as_ref().and_then(|spec| spec.replicas) == Some(0);
    live.sets.iter().all(is_stopped)
        || (live.status.scaling.is_none() && !live.claims.iter().any(api::is_deleted))
}

pub(super) async fn reconcile(
    object: &Cluster,
    ctx: &Context,
    live: &Live,
) -> Result<Outcome<ClusterStatus>, KubeError> {
    let name = object.name_any();
    let namespace = object.namespace().unwrap_or_default();
    if let Err(cause) = ctx.check_namespace_managed(&namespace).await? {
        let health = Health::reconciling(Reason::Applying, cause.to_string());
        return Ok(Outcome::Reconciled {
            health,
            status: live.status.clone(),
            requeue: POLL_INTERVAL,
        });
    }
    stop_clients(object, ctx).await?;
    stop(object, ctx, crate::names::console::labels(&name)).await?;
    stop(object, ctx, names::labels(&name)).await?;
    let (health, requeue) = if live.pods.is_empty() {
        (
            Health::ready("hibernated; set spec.hibernate to false to start the brokers"),
            RESYNC_INTERVAL,
        )
    } else {
        (
            Health::reconciling(Reason::Applying, "hibernating: the brokers are stopping"),
            POLL_INTERVAL,
        )
    };
    Ok(Outcome::Reconciled { health, status: stopped(live), requeue })
}

/// Stops the canary, the REST proxy and the SQL endpoint.
pub(super) async fn stop_clients(object: &Cluster, ctx: &Context) -> Result<(), KubeError> {
    let name = object.name_any();
    stop(object, ctx, crate::names::canary::labels(&name)).await?;
    stop(object, ctx, crate::names::rest_proxy::labels(&name)).await?;
    stop(object, ctx, crate::names::sql_endpoint::labels(&name)).await
}

async fn stop(object: &Cluster, ctx: &Context, labels: Labels<'_>) -> Result<(), KubeError> {
    let namespace = object.namespace().unwrap_or_default();
    let owner = labels.owned_by(object.controller_owner_ref(&()));
    let sets = api::list::<StatefulSet>(&ctx.client, &namespace, &labels.query()).await?;
    for set in sets.iter().filter(|set| owner.owns(*set)) {
        rollout::stop(&ctx.client, set).await?;
    }
    Ok(())
}

/// Amends the outcome of an ordinary reconcile that ran because the brokers could not stop yet.
pub(super) fn report_delay(outcome: &mut Outcome<ClusterStatus>) {
    let Outcome::Reconciled { health, requeue, .. } = outcome else { return };
    let text = format!("hibernation waits: {}", health.message());
    *health = match *health {
        Health::Ready(..) => Health::reconciling(Reason::Applying, text),
        Health::Reconciling(reason, _) => Health::reconciling(reason, text),
        Health::Stalled(reason, _) => Health::stalled(reason, text),
    };
    *requeue = (*requeue).min(POLL_INTERVAL);
}

/// Returns the last status, with every component marked as stopped.
fn stopped(live: &Live) -> ClusterStatus {
    let mut status = live.status.clone();
    status::refresh_readiness(&mut status, live);
    let outside_pools = live.pods.iter().filter(|pod| !pod.labels().contains_key(POOL));
    status.replicas = i32::try_from(outside_pools.count()).unwrap_or(i32::MAX);
    mark_clients_stopped(&mut status, "hibernated");
    if let Some(console) = &mut status.console {
        console.ready = false;
        "hibernated".clone_into(&mut console.message);
    }
    status
}

/// Reports the effect of [`stop_clients`].
pub(super) fn mark_clients_stopped(status: &mut ClusterStatus, message: &str) {
    if let Some(proxy) = &mut status.rest_proxy {
        proxy.ready = false;
        proxy.ready_replicas = 0;
        message.clone_into(&mut proxy.message);
    }
    if let Some(endpoint) = &mut status.sql {
        endpoint.ready = false;
        endpoint.ready_replicas = 0;
        message.clone_into(&mut endpoint.message);
    }
    if let Some(canary) = &mut status.canary {
        canary.ready = false;
        message.clone_into(&mut canary.message);
    }
}
