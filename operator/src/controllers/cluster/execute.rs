//! Executes planned actions. All are idempotent.

use crds::cluster::resource::Cluster;
use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod};
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt as _;

use super::dereference::Live;
use super::plan::Action;
use super::validate::Wanted;
use super::{bootstrap, build};
use crate::clients::safety::{Brokers, Done, Order, SafetyFailure, begin_limited};
use crate::kubernetes::api::{self, ApiFailure};
use crate::kubernetes::conditions::Verdict;
use crate::kubernetes::labels::EVICTING;
use crate::names::cluster as names;
use crate::reconciler::context::Context;
use crate::reconciler::fail_point::Moment;
use crate::reconciler::{
    Reconciled as _, children, {self},
};
use crate::workload::is_being_evicted;

/// Executes an action and returns the brokers' result. The outer error is from the API server.
pub(crate) async fn perform(
    ctx: &Context,
    wanted: &Wanted,
    live: &Live,
    brokers: &impl Brokers,
    action: &Action,
) -> Result<Result<Done, SafetyFailure>, ApiFailure> {
    if !matches!(action, Action::Intend(_))
        && let Err(why) = ctx.may_act(&wanted.namespace).await?
    {
        return Ok(Err(SafetyFailure::Refused(why)));
    }
    match action {
        Action::Intend(_) => {}
        Action::Create(ids) => {
            for id in ids {
                apply_set(ctx, wanted, *id).await?;
            }
        }
        Action::Replace(ids) => {
            if let Some(pod) = evicted(ctx, wanted, ids).await? {
                return Ok(Err(SafetyFailure::Refused(format!("pod {pod} is being evicted"))));
            }
            if let Some(claim) = deleted_since(ctx, wanted, live, ids).await? {
                let text = format!("PersistentVolumeClaim {claim} has just been deleted");
                return Ok(Err(SafetyFailure::Refused(text)));
            }
            for (nth, id) in ids.iter().enumerate() {
                if nth > 0 {
                    ctx.fail_points.reach(action.name(), Moment::Within);
                }
                apply_set(ctx, wanted, *id).await?;
            }
        }
        Action::Order(order @ (Order::Spread | Order::Evacuate(_) | Order::Resize { .. })) => {
            return Ok(begin_limited(brokers, wanted.bandwidth, order).await);
        }
        Action::Order(order) => return Ok(brokers.order(order).await),
        Action::Retire(id) => {
            if let Err(failure) = unregister(ctx, wanted, brokers, *id).await? {
                return Ok(Err(failure));
            }
            ctx.fail_points.reach(action.name(), Moment::Within);
            if let Some(set) = live.set(&names::broker(&wanted.name, *id)) {
                api::delete(&ctx.client, set).await?;
            }
        }
        Action::Forget { id, delete_volume } => {
            // The broker may have registered again before stopping.
            if let Err(failure) = unregister(ctx, wanted, brokers, *id).await? {
                return Ok(Err(failure));
            }
            ctx.fail_points.reach(action.name(), Moment::Within);
            if *delete_volume {
                // Delete the same claims that were checked for remaining data.
                for claim in wanted.claims(live, *id).present {
                    api::delete(&ctx.client, claim).await?;
                }
            }
        }
        Action::Empty { id, claim_uid, anew } => {
            if *anew {
                bootstrap::permit_again(ctx, wanted, live, *id).await?;
            }
            return empty(ctx, wanted, live, *id, claim_uid).await;
        }
    }
    Ok(Ok(Done::Done))
}

/// Unregisters a broker before a deletion. This can be slow, so it then rechecks that this operator
/// may still act.
async fn unregister(
    ctx: &Context,
    wanted: &Wanted,
    brokers: &impl Brokers,
    id: i32,
) -> Result<Result<(), SafetyFailure>, ApiFailure> {
    if let Err(failure) = brokers.order(&Order::Unregister(id)).await {
        return Ok(Err(failure));
    }
    Ok(ctx.may_act(&wanted.namespace).await?.map_err(SafetyFailure::Refused))
}

/// Deletes a node's claims, then the pod that holds them, all with UID preconditions.
async fn empty(
    ctx: &Context,
    wanted: &Wanted,
    live: &Live,
    id: i32,
    claim_uid: &str,
) -> Result<Result<Done, SafetyFailure>, ApiFailure> {
    let pod = live.pod(&names::pod(&wanted.name, id)).filter(|pod| !api::is_deleted(*pod));
    if let Some(pod) = pod {
        // As for evictions, mark first and then check, so that concurrent disruptions cannot miss
        // each other.
        api::annotate(&ctx.client, pod, EVICTING, &Timestamp::now().to_string()).await?;
    }
    if let Some(pod) = evicted(ctx, wanted, &[id]).await? {
        return Ok(Err(SafetyFailure::Refused(format!("pod {pod} is being evicted"))));
    }
    for claim in wanted.claims(live, id).to_delete(claim_uid) {
        api::delete(&ctx.client, claim).await?;
    }
    ctx.fail_points.reach("empty", Moment::Within);
    if let Some(pod) = pod {
        api::delete(&ctx.client, pod).await?;
    }
    Ok(Ok(Done::Done))
}

/// Returns any other broker whose eviction was granted since the pods were read.
async fn evicted(
    ctx: &Context,
    wanted: &Wanted,
    ids: &[i32],
) -> Result<Option<String>, ApiFailure> {
    let labels = names::labels(&wanted.name).query();
    let pods = api::list::<Pod>(&ctx.client, &wanted.namespace, &labels).await?;
    let own: Vec<String> = ids.iter().map(|id| names::pod(&wanted.name, *id)).collect();
    let now = Timestamp::now();
    let other =
        pods.iter().find(|pod| !own.contains(&pod.name_any()) && is_being_evicted(pod, now));
    Ok(other.map(|pod| pod.name_any()))
}

/// Returns a claim of these brokers that was deleted since it was read, and would disappear with
/// its pod.
async fn deleted_since(
    ctx: &Context,
    wanted: &Wanted,
    live: &Live,
    ids: &[i32],
) -> Result<Option<String>, ApiFailure> {
    for name in ids.iter().flat_map(|id| wanted.volumes(*id)) {
        let was_deleted = live.claim(&name).is_some_and(api::is_deleted);
        let claim =
            api::get::<PersistentVolumeClaim>(&ctx.client, &wanted.namespace, &name).await?;
        if !was_deleted && claim.is_some_and(|claim| api::is_deleted(&claim)) {
            return Ok(Some(name));
        }
    }
    Ok(None)
}

async fn apply_set(ctx: &Context, wanted: &Wanted, id: i32) -> Result<(), ApiFailure> {
    let Some(set) = build::set(wanted, id) else { return Ok(()) };
    children::apply_set(ctx, Cluster::MANAGER, &set).await.map(|_| ())
}

/// Publishes an Event for an action. Repeated orders and intents appear only in the status, except
/// intents that need user action, since the next reconcile overwrites the status.
pub(crate) async fn announce(object: &Cluster, ctx: &Context, action: &Action, said: &Verdict) {
    let is_routine = matches!(
        action,
        Action::Intend(_)
            | Action::Order(Order::Evacuate(_) | Order::Spread | Order::Resize { .. })
    );
    if is_routine && !matches!(said, Verdict::Stalled(..)) {
        tracing::debug!(cluster = object.name_any(), ?action, "one step");
    } else {
        reconciler::publish(object, ctx, said).await;
    }
}

#[cfg(test)]
mod tests;
