//! `spec.restProxy`: `vltava rest` instances, managed like SchemaRegistry workers.
//!
//! They form a StatefulSet without volumes, since a consumer lives in one instance, which needs a
//! stable name covered by its certificate. Failures here never block the brokers or their status.

mod build;

use crds::cluster::resource::{Cluster, ClusterStatus};
use crds::cluster::rest_proxy::RestProxyStatus;
use kube::ResourceExt as _;

use super::companion::Companion;
use super::status::report_component;
use crate::controllers::user::worker::{self, Kind, Login};
use crate::kubernetes::{Health, KubeError};
use crate::names::rest_proxy as names;
use crate::reconciler::children::check_service;
use crate::reconciler::{Context, Outcome};
use crate::workload::{PodExtras, set_state};

pub(super) const CONTAINER: &str = "rest-proxy";

/// Reconciles the proxy and adds the result to the brokers' outcome.
pub(super) async fn reconcile(
    object: &Cluster,
    ctx: &Context,
    outcome: Outcome<ClusterStatus>,
) -> Outcome<ClusterStatus> {
    let Outcome::Reconciled { mut health, mut status, mut requeue } = outcome else {
        return outcome;
    };
    let before = object.status.as_ref().and_then(|status| status.rest_proxy.clone());
    let may_exist = object.spec.rest_proxy.is_some() || before.is_some();
    let mut reported = before.unwrap_or_default();
    let found = reconcile_proxy(object, ctx, may_exist, &mut reported).await;
    let found = found.unwrap_or_else(|failure| may_exist.then(|| failure.health()));
    status.rest_proxy = None;
    if let Some(proxy_health) = found {
        (reported.ready, reported.message) =
            report_component("REST proxy", &proxy_health, &mut health, &mut requeue);
        status.rest_proxy = Some(reported);
    }
    Outcome::Reconciled { health, status, requeue }
}

/// Returns `None` if no proxy exists or is requested.
async fn reconcile_proxy(
    object: &Cluster,
    ctx: &Context,
    may_exist: bool,
    reported: &mut RestProxyStatus,
) -> Result<Option<Health>, KubeError> {
    let name = object.name_any();
    let namespace = object.namespace().unwrap_or_default();
    let proxy = Companion {
        ctx,
        cluster: object,
        kind: Kind::RestProxy,
        labels: names::labels(&name),
        services: vec![names::common(&name), names::headless(&name)],
        pod_path: "spec.restProxy.pod",
    };
    let Some(live) = proxy.read(may_exist).await? else { return Ok(None) };
    let Some(spec) = &object.spec.rest_proxy else {
        *reported = RestProxyStatus::default();
        return proxy.remove(&live).await;
    };
    let url = names::url(&name, &namespace);
    let build = |extras: &PodExtras| build::build(object, (spec, extras), &live, &ctx.config);
    let check = check_service(ctx, &url, spec.replicas);
    let (health, applied) = proxy.deploy(&live, spec.pod.as_ref(), build, check).await?;
    if let Some(set) = applied {
        reported.url = Some(worker::public_url(&url, Login::of(&set).as_ref(), &live.pods));
        reported.ready_replicas = set_state(&set).ready;
    }
    Ok(Some(health))
}
