//! `StreamsApp`: a StatefulSet of Streams workers that run the topology of the spec.

mod build;
mod dereference;
mod edit;
mod events;
mod failover;
mod membership;
mod partitions;
mod permissions;
mod probe;
mod recreate;
mod reset;
mod status;
mod validate;

use std::time::{Duration, Instant};

use crds::StreamsAppStatus;
use crds::streams_app::resource::StreamsApp;
use k8s_openapi::api::core::v1::Pod;

use self::dereference::Live;
use self::events::AppEvent;
use self::reset::Request;
use self::validate::Desired;
use crate::controllers::rollout::{self, Workers};
use crate::controllers::user::worker::{self, Step};
use crate::kubernetes::{Health, KubeError, api};
use crate::names::streams_app as names;
use crate::reconciler::diagnosis::{self, EventSource};
use crate::reconciler::volumes::{self, Existing};
use crate::reconciler::{Context, Outcome, Reconcile as _, reconciled, stuck_pods};

reconciled!(StreamsApp, StreamsAppStatus, streamsapp, while_paused = while_paused);

/// Interval for refreshing the tasks and lag of ready workers.
const RESYNC_INTERVAL: Duration = Duration::from_secs(15);
/// Poll interval during changes.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// Poll interval while blocked. Cluster and topic changes trigger a reconcile anyway.
const BLOCKED_INTERVAL: Duration = Duration::from_secs(5);

async fn while_paused(object: &StreamsApp, ctx: &Context) -> Result<(), KubeError> {
    let live = dereference::dereference(object, ctx).await?;
    rollout::stop_on_standby(ctx, live.cluster.as_ref(), live.set.as_ref()).await?;
    live.login.maintain(ctx, &live.certificates, live.set.as_ref(), &live.pods).await
}

async fn reconcile(
    object: &StreamsApp,
    ctx: &Context,
) -> Result<Outcome<StreamsAppStatus>, KubeError> {
    if api::is_deleted(object) {
        return Ok(Outcome::Deleted);
    }
    let live = dereference::dereference(object, ctx).await?;
    rollout::stop_on_standby(ctx, live.cluster.as_ref(), live.set.as_ref()).await?;
    Box::pin(reset::skip_on_standby(object, ctx, &live)).await?;
    let blocked = async |health| {
        live.login.maintain(ctx, &live.certificates, live.set.as_ref(), &live.pods).await?;
        // Stopping needs no valid spec.
        if object.spec.replicas == 0
            && let Some(set) = live.set.as_ref()
        {
            rollout::stop(&ctx.client, set).await?;
        }
        let before = object.status.clone().unwrap_or_default();
        let (health, status) = status::blocked(before, &live, health);
        Ok::<_, KubeError>(Outcome::Reconciled { health, status, requeue: BLOCKED_INTERVAL })
    };
    let (mut desired, mut events) = match admit(object, ctx, &live).await? {
        Ok(admitted) => admitted,
        Err(health) => return blocked(health).await,
    };
    if let Some(health) = permissions::rejection(object, &live) {
        return blocked(health).await;
    }
    let mut children = build::build(&desired);
    let step = Step { set: live.set.as_ref(), pods: &live.pods, next: &children.set };
    let permissions = permissions::of(object, &live.used_topics);
    if let Err(health) = worker::apply(ctx, &live.login, step, permissions).await? {
        return blocked(health).await;
    }
    let cluster = &object.spec.cluster_ref.name;
    let workers = Workers {
        // State may have been migrated or reset.
        is_irreversible: true,
        is_third_party: desired.is_external,
        ..Workers::of(object, cluster, (live.set.as_ref(), &live.pods[..]), desired.replicas)
    };
    let rollout = workers.prepare_with_config(ctx, &mut children).await?;
    if rollout.is_held() {
        desired.stop_all = false;
        events.clear();
    }
    let existing = Existing { set: live.set.as_ref(), claims: &live.claims };
    let (applied, rejected) = children.apply(ctx, StreamsApp::MANAGER, existing).await?;
    live.login.maintain(ctx, &live.certificates, Some(&applied), &live.pods).await?;
    for event in events {
        event.publish(object, ctx).await;
    }
    let workers = probe::probe(ctx, &desired, &live.pods).await;
    let may_be_stuck = desired.is_external || probe::may_be_stuck(&workers);
    let suspects: &[Pod] = if may_be_stuck { &live.pods } else { &[] };
    stuck_pods::delete(ctx, &desired.namespace, &[&applied], suspects).await?;
    let (mut health, mut status) = status::status(&desired, &live, &applied, &workers);
    status.conditions.extend(status::data_problem_condition(object.status.as_ref(), &workers));
    if desired.is_external && desired.replicas > 0 && matches!(health, Health::Ready(..)) {
        health = Box::pin(membership::check(ctx, &desired, &live.pods)).await;
    }
    if let (Some(uid), Some(before)) = (&object.metadata.uid, &object.status) {
        ctx.lag_throttle.limit(uid, before, &mut status, Instant::now());
    }
    let health =
        diagnosis::explain(ctx, &desired.namespace, event_source(&desired, &live), health).await;
    let health = worker::unsupported_image(&live.pods).unwrap_or(health);
    let health = rejected.map_or(health, |failure| failure.health());
    let health = volumes::report(&live.claims, &desired.storage, health);
    let health = rollout.report(&applied, suspects, health);
    let requeue = if matches!(health, Health::Ready(..)) { RESYNC_INTERVAL } else { POLL_INTERVAL };
    Ok(Outcome::Reconciled { health, status, requeue })
}

/// Returns what may be applied and its Events, or the blocking status. A pending reset runs first.
async fn admit(
    object: &StreamsApp,
    ctx: &Context,
    live: &Live,
) -> Result<Result<(Desired, Vec<AppEvent>), Health>, KubeError> {
    let desired = match validate::validate(object, live, &ctx.config.image, ctx.config.check_app) {
        Ok(desired) => desired,
        Err(health) => return Ok(Err(health)),
    };
    if let Some(health) = Box::pin(failover::discard_state(ctx, &desired, live)).await? {
        return Ok(Err(health));
    }
    let skipped = match (desired.reset, ctx.apps) {
        (Request::Due, Some(library)) => {
            if let Err(health) = partitions::check(ctx, &desired, live).await {
                return Ok(Err(health));
            }
            let done = reset::advance(ctx, library, &desired, live).await?;
            return Ok(done.map(|()| (desired, vec![AppEvent::Reset])));
        }
        (Request::Due, None) => Some("this operator was built without the Streams library"),
        (Request::Skipped(cause), _) => Some(cause),
        (Request::Nothing, _) => None,
    };
    // Record this first, since the edit check may block all applies until the next value.
    if let Some(cause) = skipped {
        reset::record(ctx, &desired.resets, live).await?;
        AppEvent::ResetSkipped(cause).publish(object, ctx).await;
    }
    let checked = ctx.apps.map_or(Ok(Vec::new()), |library| edit::check(library, &desired, live));
    Ok(match checked {
        Ok(events) => partitions::check(ctx, &desired, live).await.map(|()| (desired, events)),
        Err(health) => Err(health),
    })
}

/// Returns the object whose Events may explain the first missing worker.
fn event_source(desired: &Desired, live: &Live) -> Option<EventSource> {
    let set = names::common(&desired.name);
    (0..desired.replicas).find_map(|ordinal| {
        let name = names::pod(&desired.name, ordinal);
        let pod = live.pods.iter().find(|pod| pod.metadata.name.as_ref() == Some(&name));
        EventSource::of(pod, &set, &build::volume(&name))
    })
}
