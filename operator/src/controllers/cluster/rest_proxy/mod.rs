//! `spec.restProxy`: `vltava rest` instances, managed like SchemaRegistry workers.
//!
//! They form a StatefulSet without volumes, since a consumer lives in one instance, which needs a
//! stable name covered by its certificate. Failures here never block the brokers or their status.

mod apply;
mod build;
mod dereference;

use std::time::Duration;

use crds::Reason;
use crds::cluster::resource::{Cluster, ClusterStatus};
use crds::cluster::rest_proxy::{RestProxy, RestProxyStatus};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Pod;
use kube::{Resource as _, ResourceExt as _};

use self::dereference::Live;
use super::status::noting;
use crate::controllers::user::worker::{self, Login};
use crate::kubernetes::api::{self, ApiFailure};
use crate::kubernetes::conditions::Verdict;
use crate::kubernetes::ownership::Owner;
use crate::names::rest_proxy as names;
use crate::reconciler::children::ask_service;
use crate::reconciler::context::Context;
use crate::reconciler::diagnosis::{self, Suspect};
use crate::reconciler::{Outcome, stuck_pods};
use crate::workload::{PodExtras, pods_verdict, set_state};

pub(super) const CONTAINER: &str = "rest-proxy";
/// Poll interval during changes. StatefulSet events usually arrive sooner.
const POLL: Duration = Duration::from_secs(5);

/// Reconciles the proxy and adds the result to the brokers' outcome.
pub(super) async fn reconcile(
    object: &Cluster,
    ctx: &Context,
    outcome: Outcome<ClusterStatus>,
) -> Outcome<ClusterStatus> {
    let Outcome::Found { mut verdict, mut status, mut again } = outcome else { return outcome };
    let before = object.status.as_ref().and_then(|status| status.rest_proxy.clone());
    let is_known = object.spec.rest_proxy.is_some() || before.is_some();
    let mut shown = before.unwrap_or_default();
    let found = pass(object, ctx, is_known, &mut shown).await;
    let found = found.unwrap_or_else(|failure| is_known.then(|| failure.verdict()));
    status.rest_proxy = None;
    if let Some(of_proxy) = found {
        shown.ready = matches!(of_proxy, Verdict::Ready(..));
        of_proxy.message().clone_into(&mut shown.message);
        verdict = noting(
            (!shown.ready).then(|| format!("the REST proxy is not ready: {}", shown.message)),
            verdict,
        );
        if matches!(of_proxy, Verdict::Working(..)) {
            again = Some(again.map_or(POLL, |again| again.min(POLL)));
        }
        status.rest_proxy = Some(shown);
    }
    Outcome::Found { verdict, status, again }
}

/// Returns `None` if no proxy exists or is requested.
async fn pass(
    object: &Cluster,
    ctx: &Context,
    is_known: bool,
    shown: &mut RestProxyStatus,
) -> Result<Option<Verdict>, ApiFailure> {
    let (name, namespace) = (object.name_any(), object.namespace().unwrap_or_default());
    let set = api::get::<StatefulSet>(&ctx.client, &namespace, &names::common(&name)).await?;
    if !is_known && !set.as_ref().is_some_and(|set| owner(object).owns(set)) {
        return Ok(None);
    }
    let live = dereference::dereference(ctx, (&name, &namespace), set).await?;
    if let Some(spec) = &object.spec.rest_proxy {
        return run(object, ctx, (spec, &live), shown).await.map(Some);
    }
    *shown = RestProxyStatus::default();
    let is_gone = apply::remove(ctx, &owner(object), &live).await?;
    Ok((!is_gone).then(|| Verdict::working(Reason::Deleting, "it is being removed")))
}

async fn run(
    object: &Cluster,
    ctx: &Context,
    (spec, live): (&RestProxy, &Live),
    shown: &mut RestProxyStatus,
) -> Result<Verdict, ApiFailure> {
    let (name, namespace) = (object.name_any(), object.namespace().unwrap_or_default());
    live.check(&owner(object))?;
    // Until a broker is ready, the status may not show that authentication is required.
    if live.set.is_none() && object.status.as_ref().is_none_or(|status| status.ready_replicas == 0)
    {
        return Ok(Verdict::working(Reason::ClusterNotReady, "waiting for the brokers"));
    }
    let extras = match PodExtras::with_shared_account("spec.restProxy.pod", spec.pod.as_ref()) {
        Ok(extras) => extras,
        Err(verdict) => {
            live.login.require_logins(ctx, live.set.as_ref()).await?;
            return Ok(verdict);
        }
    };
    let children = build::build(object, (spec, &extras), live, &ctx.config);
    let applied = match apply::apply(ctx, &owner(object), live, &children).await? {
        Ok(applied) => applied,
        Err(verdict) => return Ok(verdict),
    };
    stuck_pods::delete(ctx, &namespace, &[&applied], &live.pods).await?;
    let url = names::url(&name, &namespace);
    shown.url = Some(worker::public_url(&url, Login::of(&children.set).as_ref(), &live.pods));
    shown.ready_replicas = set_state(&applied).ready;
    Ok(serves(ctx, (&applied, &live.pods), spec.replicas, &url).await)
}

fn owner(object: &Cluster) -> Owner {
    names::labels(&object.name_any()).owned_by(object.controller_owner_ref(&()))
}

async fn serves(
    ctx: &Context,
    (set, pods): (&StatefulSet, &[Pod]),
    replicas: i32,
    url: &str,
) -> Verdict {
    let name = set.name_any();
    let expected: Vec<_> = (0..replicas).map(|ordinal| format!("{name}-{ordinal}")).collect();
    let Some(verdict) = pods_verdict("instances", &expected, pods, set_state(set)) else {
        return ask_service(ctx, url, replicas).await;
    };
    let suspect = (pods.len() < expected.len()).then(|| Suspect::stateful_set(&name));
    diagnosis::explain(ctx, &set.namespace().unwrap_or_default(), suspect, verdict).await
}
