//! `Connect`: a StatefulSet of workers with a volume each, and the Service of their REST API.

mod build;
mod dereference;
mod java;
mod mounts;
mod network_policy;
mod orphans;
mod permissions;
mod plugin_trial;
mod size;
mod status;
mod validate;

use std::time::Duration;

use crds::ConnectStatus;
use crds::connect::resource::Connect;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;

use self::dereference::Live;
use self::validate::Desired;
use crate::controllers::rollout::{self, Workers};
use crate::controllers::user::worker::{self, Step};
use crate::kubernetes::{Health, KubeError, api};
use crate::names::connect as names;
use crate::reconciler::children::Children;
use crate::reconciler::diagnosis::{self, EventSource};
use crate::reconciler::references::is_standby;
use crate::reconciler::volumes::{self, Existing};
use crate::reconciler::{Context, Outcome, Reconcile as _, reconciled, stuck_pods};
use crate::workload::{
    ConfigVersions, PodState, is_observed, is_updating, pod_state, replicas_of, set_state,
    template_config_hash,
};
pub(crate) use network_policy::operator_peer;

reconciled!(Connect, ConnectStatus, connect, while_paused = while_paused);

/// Resync interval for ready workers.
const RESYNC_INTERVAL: Duration = Duration::from_secs(60);
/// Poll interval during changes.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// Poll interval while blocked. Cluster changes trigger a reconcile anyway.
const BLOCKED_INTERVAL: Duration = Duration::from_secs(5);

async fn reconcile(object: &Connect, ctx: &Context) -> Result<Outcome<ConnectStatus>, KubeError> {
    if api::is_deleted(object) {
        return Ok(Outcome::Deleted);
    }
    let live = dereference::dereference(object, ctx).await?;
    rollout::stop_on_standby(ctx, live.cluster.as_ref(), live.set.as_ref()).await?;
    let result = execute(object, &live, ctx).await;
    // Do this even if the change is blocked, since existing workers keep running these connectors.
    let deleted = delete_orphans(object, &live, ctx).await;
    let (health, status, requeue) = result?;
    let all_deleted = deleted?;
    let requeue = match &health {
        Health::Ready(..) if all_deleted => RESYNC_INTERVAL,
        _ => requeue,
    };
    Ok(Outcome::Reconciled { health, status, requeue })
}

async fn while_paused(object: &Connect, ctx: &Context) -> Result<(), KubeError> {
    let live = dereference::dereference(object, ctx).await?;
    rollout::stop_on_standby(ctx, live.cluster.as_ref(), live.set.as_ref()).await?;
    restrict_api(object, &live, ctx).await?;
    delete_orphans(object, &live, ctx).await.map(drop)
}

/// Keeps the REST API of existing workers as restricted as their cluster and their Secrets require.
async fn restrict_api(object: &Connect, live: &Live, ctx: &Context) -> Result<(), KubeError> {
    live.login.maintain(ctx, &live.certificates, live.set.as_ref(), &live.pods).await?;
    network_policy::reconcile_existing(ctx, object, live).await
}

/// Creates or updates the workers. Also returns the requeue delay.
async fn execute(
    object: &Connect,
    live: &Live,
    ctx: &Context,
) -> Result<(Health, ConnectStatus, Duration), KubeError> {
    let (desired, mut children) = match admit(object, live, ctx).await? {
        Ok(admitted) => admitted,
        Err(health) => {
            restrict_api(object, live, ctx).await?;
            let mut status = object.status.clone().unwrap_or_default();
            if is_standby(live.cluster.as_ref()) {
                status.replicas = live.set.as_ref().map_or(0, |set| set_state(set).replicas);
                status.ready_replicas = 0;
            }
            return Ok((health, status, BLOCKED_INTERVAL));
        }
    };
    let blocker = Box::pin(plugin_trial::run(ctx, object, (&desired, &children), live)).await?;
    let needs_new_template = may_lack_failover(live, &children.set);
    if (live.set.is_none() || needs_new_template)
        && let Some(health) = blocker.clone()
    {
        return Ok((health, object.status.clone().unwrap_or_default(), POLL_INTERVAL));
    }
    network_policy::apply(ctx, object, (&desired, &children.set), live).await?;
    let cluster = &object.spec.cluster_ref.name;
    let workers = Workers {
        is_third_party: desired.java.is_some(),
        is_irreversible: needs_new_template,
        blocker,
        ..Workers::of(object, cluster, (live.set.as_ref(), &live.pods[..]), desired.replicas)
    };
    let rollout = workers.prepare_with_config(ctx, &mut children).await?;
    let existing = Existing { set: live.set.as_ref(), claims: &live.claims };
    let (applied, rejected) = children.apply(ctx, Connect::MANAGER, existing).await?;
    live.login.maintain(ctx, &live.certificates, Some(&applied), &live.pods).await?;
    delete_obsolete_configs(ctx, &desired, live, &applied).await?;
    stuck_pods::delete(ctx, &desired.namespace, &[&applied], &live.pods).await?;
    let (health, status) = status::status(ctx, &desired, live, &applied).await;
    let health =
        diagnosis::explain(ctx, &desired.namespace, event_source(&desired, live), health).await;
    let health = rejected.map_or(health, |failure| failure.health());
    let health = volumes::report(&live.claims, &desired.storage, health);
    let health = match (health, mounts::missing(object, &live.mounted)) {
        (Health::Ready(..), Some(missing)) => missing,
        (health, _) => health,
    };
    Ok((rollout.report(&applied, &live.pods, health), status, POLL_INTERVAL))
}

/// Returns whether stopped workers have a configuration that may be from before the last failover.
/// They must not start with it, since their sinks would not notice reused offsets.
fn may_lack_failover(live: &Live, next: &StatefulSet) -> bool {
    live.cluster.as_ref().is_some_and(|cluster| cluster.failover.is_some())
        && live.set.as_ref().is_some_and(|set| {
            replicas_of(set) == 0 && template_config_hash(set) != template_config_hash(next)
        })
}

/// Deletes earlier versions of the configuration file once no pod can return to them.
async fn delete_obsolete_configs(
    ctx: &Context,
    desired: &Desired,
    live: &Live,
    set: &StatefulSet,
) -> Result<(), KubeError> {
    if !is_observed(set) || is_updating(set) {
        return Ok(());
    }
    let labels = names::labels(&desired.name);
    let base = names::config_map(&desired.name);
    let all = api::list::<ConfigMap>(&ctx.client, &desired.namespace, &labels.query()).await?;
    let versions = ConfigVersions::of(std::slice::from_ref(set), &live.pods);
    let owner = labels.owned_by(desired.owner.clone());
    rollout::delete_obsolete_configs(ctx, &owner, (base.as_str(), &versions), &all).await
}

/// Returns what may be applied now, or the blocking status. Creates the workers' User first if
/// needed.
async fn admit(
    object: &Connect,
    live: &Live,
    ctx: &Context,
) -> Result<Result<(Desired, Children), Health>, KubeError> {
    let desired = match validate::validate(object, live, &ctx.config.image) {
        Ok(desired) => desired,
        Err(health) => return Ok(Err(health)),
    };
    let permissions = match permissions::of(object, &desired, live, ctx).await? {
        Ok(permissions) => permissions,
        Err(health) => return Ok(Err(health)),
    };
    let children = build::build(&desired);
    let step = Step { set: live.set.as_ref(), pods: &live.pods, next: &children.set };
    Ok(worker::apply(ctx, &live.login, step, permissions).await?.map(|()| (desired, children)))
}

/// Returns the object whose Events may explain the first unready worker.
fn event_source(desired: &Desired, live: &Live) -> Option<EventSource> {
    let pod = |ordinal| {
        let name = names::pod(&desired.name, ordinal);
        (ordinal, live.pods.iter().find(|pod| pod.name_any() == name))
    };
    let mut pods = (0..desired.replicas).map(pod);
    let (ordinal, pod) = pods.find(|(_, pod)| pod.map(pod_state) != Some(PodState::Ready))?;
    EventSource::of(pod, &names::common(&desired.name), &names::volume(&desired.name, ordinal))
}

/// Deletes connectors whose objects are gone. Returns whether none remain.
async fn delete_orphans(object: &Connect, live: &Live, ctx: &Context) -> Result<bool, KubeError> {
    let has_workers = live.set.as_ref().is_some_and(|set| set_state(set).ready > 0);
    if !has_workers || is_standby(live.cluster.as_ref()) {
        return Ok(false);
    }
    let Err(cause) = orphans::delete(object, live, ctx).await? else { return Ok(true) };
    let namespace = object.namespace();
    let name = object.name_any();
    tracing::warn!(namespace, name, %cause, "connectors without an object may be left");
    Ok(false)
}
