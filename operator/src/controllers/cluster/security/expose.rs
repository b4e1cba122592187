//! Applies the NetworkPolicy and listener objects, and deletes obsolete ones. Failures are reported
//! but do not block broker repairs.

use crds::Reason;
use crds::cluster::resource::Cluster;
use k8s_openapi::api::core::v1::Service;
use k8s_openapi::api::networking::v1::NetworkPolicy;
use kube::ResourceExt as _;
use kube::api::{ApiResource, DynamicObject};

use super::services::{self, LISTENER_TYPE};
use super::{Addresses, policy, routes};
use crate::controllers::cluster::dereference::Live;
use crate::controllers::cluster::validate::Wanted;
use crate::kubernetes::api;
use crate::kubernetes::conditions::Verdict;
use crate::names::cluster as names;
use crate::reconciler::Reconciled as _;
use crate::reconciler::context::Context;

/// Updates `wanted` with the Services' addresses. Returns the first failure or wait.
pub(crate) async fn expose(ctx: &Context, wanted: &mut Wanted, live: &Live) -> Option<Verdict> {
    if !wanted.security.is_concerned {
        return None;
    }
    let mut services = Vec::new();
    let policy = keep_policy(ctx, wanted).await;
    let applied = keep_services(ctx, wanted, live, &mut services).await;
    services
        .extend(live.services.iter().filter(|service| wanted.as_owner().owns(*service)).cloned());
    wanted.security.policy_problem = policy.clone().err();
    let (listeners, cluster) = (&wanted.security.listeners, (&*wanted.name, &*wanted.namespace));
    wanted.security.addresses =
        Addresses::find(listeners, cluster, &wanted.broker_ids(), live, &services);
    let waiting = wanted.security.addresses.waiting();
    let waiting = waiting.map(|text| Verdict::working(Reason::EndpointNotReady, text));
    policy.and(applied).err().or(waiting)
}

async fn keep_policy(ctx: &Context, wanted: &Wanted) -> Result<(), Verdict> {
    let name = names::common(&wanted.name);
    let found = api::get::<NetworkPolicy>(&ctx.client, &wanted.namespace, &name).await;
    let found = found.map_err(|failure| failure.verdict())?;
    if let Some(Err(conflict)) = found.as_ref().map(|found| wanted.as_owner().check(found)) {
        let is_needed = wanted.security.stays_required();
        return if is_needed { Err(conflict.verdict()) } else { Ok(()) };
    }
    let kept = match (policy::policy(wanted, found.is_some(), &ctx.config.own_namespace), found) {
        (Some(policy), _) => api::apply(&ctx.client, Cluster::MANAGER, &policy).await.map(drop),
        (None, Some(own)) => api::delete(&ctx.client, &own).await,
        (None, None) => Ok(()),
    };
    kept.map_err(|failure| failure.verdict())
}

/// Adds each Service to `applied` as returned by the API server.
async fn keep_services(
    ctx: &Context,
    wanted: &Wanted,
    live: &Live,
    applied: &mut Vec<Service>,
) -> Result<(), Verdict> {
    let exposed = services::exposed(wanted);
    let all: Vec<_> = exposed.iter().map(|(l, id)| services::service(wanted, l, *id)).collect();
    let key = |s: &Service| Some((s.name_any(), s.labels().get(LISTENER_TYPE)?.clone()));
    let is_stale = |old: &&Service| key(old).is_some() && !all.iter().any(|s| key(s) == key(old));
    for old in live.services.iter().filter(is_stale).filter(|old| wanted.as_owner().owns(*old)) {
        api::delete(&ctx.client, old).await.map_err(|failure| failure.verdict())?;
    }
    let mut result = Ok(());
    for (service, place) in all.iter().zip(exposed) {
        let outcome = match api::apply(&ctx.client, Cluster::MANAGER, service).await {
            Ok(service) => {
                let versions = routes::route(wanted, place, &service);
                let routed = apply_route(ctx, versions).await;
                applied.push(service);
                routed
            }
            Err(failure) if failure.is_answer() => Err(failure.verdict()),
            // The remaining requests would time out too.
            Err(failure) => return Err(failure.verdict()),
        };
        result = result.and(outcome);
    }
    result
}

/// Applies the first version that the API server knows.
async fn apply_route(
    ctx: &Context,
    versions: Vec<(ApiResource, DynamicObject)>,
) -> Result<(), Verdict> {
    let mut result = Ok(());
    for (kind, object) in versions {
        match api::apply_as(&ctx.client, Cluster::MANAGER, &kind, object).await {
            Ok(_) => return Ok(()),
            Err(failure) if failure.code() == Some(404) => {
                let text = format!(
                    "Kubernetes does not know {} of {}: install the Gateway API with that kind, or give the listener another type",
                    kind.kind, kind.group
                );
                result = Err(Verdict::stalled(Reason::Unsupported, text));
            }
            Err(failure) => return Err(failure.verdict()),
        }
    }
    result
}
