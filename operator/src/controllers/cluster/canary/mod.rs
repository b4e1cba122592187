//! `spec.canary`: one `vltava canary` pod. Failures here never block the brokers.

mod build;

use std::future::ready;

use crds::cluster::resource::{Cluster, ClusterStatus};
use kube::ResourceExt as _;

use super::companion::Companion;
use super::status::report_component;
use crate::controllers::user::worker::Kind;
use crate::kubernetes::{Health, KubeError};
use crate::names::canary as names;
use crate::reconciler::{Context, Outcome};
use crate::workload::PodExtras;

/// Reconciles the canary and adds the result to the brokers' outcome.
pub(super) async fn reconcile(
    cluster: &Cluster,
    ctx: &Context,
    outcome: Outcome<ClusterStatus>,
) -> Outcome<ClusterStatus> {
    let Outcome::Reconciled { mut health, mut status, mut requeue } = outcome else {
        return outcome;
    };
    let may_exist = cluster.spec.canary.is_some()
        || cluster.status.as_ref().is_some_and(|status| status.canary.is_some());
    let result = reconcile_canary(cluster, ctx, may_exist).await;
    status.canary = None;
    if let Some(canary) = result.unwrap_or_else(|failure| may_exist.then(|| failure.health())) {
        let reported = status.canary.get_or_insert_default();
        (reported.ready, reported.message) =
            report_component("canary", &canary, &mut health, &mut requeue);
    }
    Outcome::Reconciled { health, status, requeue }
}

/// Returns `None` if no canary exists or is requested.
async fn reconcile_canary(
    cluster: &Cluster,
    ctx: &Context,
    may_exist: bool,
) -> Result<Option<Health>, KubeError> {
    let name = cluster.name_any();
    let canary = Companion {
        ctx,
        cluster,
        kind: Kind::Canary,
        labels: names::labels(&name),
        services: Vec::new(),
        pod_path: "spec.canary.pod",
    };
    let Some(live) = canary.read(may_exist).await? else { return Ok(None) };
    let Some(spec) = &cluster.spec.canary else { return canary.remove(&live).await };
    let build = |extras: &PodExtras| build::build(cluster, (spec, extras), &live, &ctx.config);
    let running = ready(Health::ready("running; its metrics have the results"));
    Ok(Some(canary.deploy(&live, spec.pod.as_ref(), build, running).await?.0))
}
