//! `SchemaRegistry`: a StatefulSet of instances without volumes, and the Service of their REST API.

mod build;
mod dereference;
mod permissions;
mod status;
mod validate;

use std::time::Duration;

use crds::{SchemaRegistry, SchemaRegistryStatus};

use crate::controllers::rollout::{self, Workers};
use crate::controllers::user::worker::{self, Step};
use crate::kubernetes::{Health, KubeError, api};
use crate::reconciler::references::is_standby;
use crate::reconciler::volumes::Existing;
use crate::reconciler::{Context, Outcome, Reconcile as _, reconciled, stuck_pods};
use crate::workload::set_state;

reconciled!(SchemaRegistry, SchemaRegistryStatus, registry, while_paused = while_paused);

/// Resync interval for ready instances.
const RESYNC_INTERVAL: Duration = Duration::from_secs(60);
/// Poll interval during changes.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// Poll interval while blocked. Cluster changes trigger a reconcile anyway.
const BLOCKED_INTERVAL: Duration = Duration::from_secs(5);

async fn while_paused(object: &SchemaRegistry, ctx: &Context) -> Result<(), KubeError> {
    let live = dereference::dereference(object, ctx).await?;
    rollout::stop_on_standby(ctx, live.cluster.as_ref(), live.set.as_ref()).await?;
    live.login.require_authentication(ctx, live.set.as_ref()).await
}

async fn reconcile(
    object: &SchemaRegistry,
    ctx: &Context,
) -> Result<Outcome<SchemaRegistryStatus>, KubeError> {
    if api::is_deleted(object) {
        return Ok(Outcome::Deleted);
    }
    let live = dereference::dereference(object, ctx).await?;
    rollout::stop_on_standby(ctx, live.cluster.as_ref(), live.set.as_ref()).await?;
    let blocked = async |health| {
        live.login.require_authentication(ctx, live.set.as_ref()).await?;
        let mut status = object.status.clone().unwrap_or_default();
        if is_standby(live.cluster.as_ref()) {
            status.replicas = live.set.as_ref().map_or(0, |set| set_state(set).replicas);
            status.ready_replicas = 0;
        }
        Ok::<_, KubeError>(Outcome::Reconciled { health, status, requeue: BLOCKED_INTERVAL })
    };
    let desired = match validate::validate(object, &live, &ctx.config.image) {
        Ok(desired) => desired,
        Err(health) => return blocked(health).await,
    };
    let mut children = build::build(&desired);
    let step = Step { set: live.set.as_ref(), pods: &live.pods, next: &children.set };
    if let Err(health) =
        worker::apply(ctx, &live.login, step, permissions::of(&desired.config)).await?
    {
        return blocked(health).await;
    }
    let cluster = &object.spec.cluster_ref.name;
    let workers =
        Workers::of(object, cluster, (live.set.as_ref(), &live.pods[..]), desired.replicas);
    let rollout = workers.prepare(ctx, &mut children.set).await?;
    let existing = Existing { set: live.set.as_ref(), claims: &[] };
    let (applied, _) = children.apply(ctx, SchemaRegistry::MANAGER, existing).await?;
    if rollout.is_held() {
        live.login.require_authentication(ctx, Some(&applied)).await?;
    }
    stuck_pods::delete(ctx, &desired.namespace, &[&applied], &live.pods).await?;
    let (health, status) = status::status(ctx, &desired, &live.pods, &applied).await;
    let health = rollout.report(&applied, &live.pods, health);
    let requeue = if matches!(health, Health::Ready(..)) { RESYNC_INTERVAL } else { POLL_INTERVAL };
    Ok(Outcome::Reconciled { health, status, requeue })
}
