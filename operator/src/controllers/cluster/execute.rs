//! Executes planned actions. All are idempotent.

use crds::cluster::resource::Cluster;
use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod};
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt as _;

use super::dereference::Live;
use super::plan::Action;
use super::validate::Desired;
use super::{bootstrap, build};
use crate::clients::safety::{Brokers, Command, CommandResult, SafetyError, start_throttled};
use crate::kubernetes::labels::EVICTING;
use crate::kubernetes::{Health, KubeError, api};
use crate::names::cluster as names;
use crate::reconciler::fail_point::Moment;
use crate::reconciler::{
    Context, Reconcile as _, children, {self},
};
use crate::workload::is_being_evicted;

/// Executes an action and returns the brokers' result. The outer error is from the API server.
pub(crate) async fn execute(
    ctx: &Context,
    desired: &Desired,
    live: &Live,
    brokers: &impl Brokers,
    action: &Action,
) -> Result<Result<CommandResult, SafetyError>, KubeError> {
    if !matches!(action, Action::RecordIntent(_))
        && let Err(cause) = ctx.check_namespace_managed(&desired.namespace).await?
    {
        return Ok(Err(SafetyError::Rejected(cause.to_string())));
    }
    match action {
        Action::RecordIntent(_) => {}
        Action::Create(ids) => {
            for id in ids {
                apply_set(ctx, desired, *id).await?;
            }
        }
        Action::Restart(ids) => {
            if let Some(pod) = find_evicted_pod(ctx, desired, ids).await? {
                return Ok(Err(SafetyError::Rejected(format!("pod {pod} is being evicted"))));
            }
            if let Some(claim) = find_newly_deleted_claim(ctx, desired, live, ids).await? {
                let text = format!("PersistentVolumeClaim {claim} has just been deleted");
                return Ok(Err(SafetyError::Rejected(text)));
            }
            for (index, id) in ids.iter().enumerate() {
                if index > 0 {
                    ctx.fail_points.reach(action.name(), Moment::Within);
                }
                apply_set(ctx, desired, *id).await?;
            }
        }
        Action::Command(
            command @ (Command::Spread | Command::Evacuate(_) | Command::Resize { .. }),
        ) => {
            // A standby rejects configs, and its new replicas copy from the archive.
            let limit = if desired.archive.is_standby { None } else { desired.bandwidth };
            return Ok(start_throttled(brokers, limit, command).await);
        }
        Action::Command(command) => return Ok(brokers.execute(command).await),
        Action::Decommission(id) => {
            if let Err(failure) = unregister(ctx, desired, brokers, *id).await? {
                return Ok(Err(failure));
            }
            ctx.fail_points.reach(action.name(), Moment::Within);
            if let Some(set) = live.set(&names::broker(&desired.name, *id)) {
                api::delete(&ctx.client, set).await?;
            }
        }
        Action::CleanUp { id, delete_volume } => {
            // The broker may have registered again before stopping.
            if let Err(failure) = unregister(ctx, desired, brokers, *id).await? {
                return Ok(Err(failure));
            }
            ctx.fail_points.reach(action.name(), Moment::Within);
            if *delete_volume {
                // Delete the same claims that were checked for remaining data.
                for claim in desired.claims(live, *id).present {
                    api::delete(&ctx.client, claim).await?;
                }
            }
        }
        Action::DeleteVolume { id, claim_uid, rebootstrap } => {
            if *rebootstrap {
                bootstrap::allow_rebootstrap(ctx, desired, live, *id).await?;
            }
            return delete_node_volumes(ctx, desired, live, *id, claim_uid).await;
        }
    }
    Ok(Ok(CommandResult::Done))
}

/// Unregisters a broker before a deletion. This can be slow, so it then rechecks that this operator
/// may still act.
async fn unregister(
    ctx: &Context,
    desired: &Desired,
    brokers: &impl Brokers,
    id: i32,
) -> Result<Result<(), SafetyError>, KubeError> {
    if let Err(failure) = brokers.execute(&Command::Unregister(id)).await {
        return Ok(Err(failure));
    }
    Ok(ctx
        .check_namespace_managed(&desired.namespace)
        .await?
        .map_err(|e| SafetyError::Rejected(e.to_string())))
}

/// Deletes a node's claims, then the pod that holds them, all with UID preconditions.
async fn delete_node_volumes(
    ctx: &Context,
    desired: &Desired,
    live: &Live,
    id: i32,
    claim_uid: &str,
) -> Result<Result<CommandResult, SafetyError>, KubeError> {
    let pod = live.pod(&names::pod(&desired.name, id)).filter(|pod| !api::is_deleted(*pod));
    if let Some(pod) = pod {
        // As for evictions, mark first and then check, so that concurrent disruptions cannot miss
        // each other.
        api::annotate(&ctx.client, pod, EVICTING, &Timestamp::now().to_string()).await?;
    }
    if let Some(pod) = find_evicted_pod(ctx, desired, &[id]).await? {
        return Ok(Err(SafetyError::Rejected(format!("pod {pod} is being evicted"))));
    }
    for claim in desired.claims(live, id).to_delete(claim_uid) {
        api::delete(&ctx.client, claim).await?;
    }
    ctx.fail_points.reach("empty", Moment::Within);
    if let Some(pod) = pod {
        api::delete(&ctx.client, pod).await?;
    }
    Ok(Ok(CommandResult::Done))
}

/// Returns any other broker whose eviction was granted since the pods were read.
async fn find_evicted_pod(
    ctx: &Context,
    desired: &Desired,
    ids: &[i32],
) -> Result<Option<String>, KubeError> {
    let labels = names::labels(&desired.name).query();
    let pods = api::list::<Pod>(&ctx.client, &desired.namespace, &labels).await?;
    let target_pods: Vec<String> = ids.iter().map(|id| names::pod(&desired.name, *id)).collect();
    let now = Timestamp::now();
    let other = pods
        .iter()
        .find(|pod| !target_pods.contains(&pod.name_any()) && is_being_evicted(pod, now));
    Ok(other.map(|pod| pod.name_any()))
}

/// Returns a claim of these brokers that was deleted since it was read, and would disappear with
/// its pod.
async fn find_newly_deleted_claim(
    ctx: &Context,
    desired: &Desired,
    live: &Live,
    ids: &[i32],
) -> Result<Option<String>, KubeError> {
    for name in ids.iter().flat_map(|id| desired.volumes(*id)) {
        let was_deleted = live.claim(&name).is_some_and(api::is_deleted);
        let claim =
            api::get::<PersistentVolumeClaim>(&ctx.client, &desired.namespace, &name).await?;
        if !was_deleted && claim.is_some_and(|claim| api::is_deleted(&claim)) {
            return Ok(Some(name));
        }
    }
    Ok(None)
}

async fn apply_set(ctx: &Context, desired: &Desired, id: i32) -> Result<(), KubeError> {
    let Some(set) = build::set(desired, id) else { return Ok(()) };
    children::apply_set(ctx, Cluster::MANAGER, &set).await.map(|_| ())
}

/// Publishes an Event for an action. Repeated commands and intents appear only in the status,
/// except intents that need user action, since the next reconcile overwrites the status.
pub(crate) async fn publish_event(
    object: &Cluster,
    ctx: &Context,
    action: &Action,
    progress: &Health,
) {
    let is_routine = matches!(
        action,
        Action::RecordIntent(_)
            | Action::Command(Command::Evacuate(_) | Command::Spread | Command::Resize { .. })
    );
    if is_routine && !matches!(progress, Health::Stalled(..)) {
        tracing::debug!(cluster = object.name_any(), ?action, "one step");
    } else {
        reconciler::publish(object, ctx, progress).await;
    }
}

#[cfg(test)]
mod tests;
