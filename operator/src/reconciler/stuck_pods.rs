//! Deletes unready pods with an outdated template. Kubernetes normally replaces them, but 1.35.0 to
//! 1.35.3 do not, so a corrected template would never take effect.

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{ContainerState, Pod};
use kube::ResourceExt as _;

use crate::kubernetes::{KubeError, api};
use crate::reconciler::Context;
use crate::workload::{PodState, is_node_unreachable, is_on_delete, main_container, pod_state};

const REVISION: &str = "controller-revision-hash";

/// Deletes at most one stuck pod per StatefulSet, which then recreates it.
pub(crate) async fn delete(
    ctx: &Context,
    namespace: &str,
    sets: &[&StatefulSet],
    pods: &[Pod],
) -> Result<(), KubeError> {
    let stuck: Vec<&Pod> = sets.iter().filter_map(|set| next(set, pods)).collect();
    for pod in stuck {
        if ctx.check_namespace_managed(namespace).await?.is_ok() {
            tracing::info!(namespace, pod = pod.name_any(), "deleting a pod of an old template");
            api::delete(&ctx.client, pod).await?;
        }
    }
    Ok(())
}

/// Returns the stuck pod with the highest ordinal, unless a pod is being replaced. This matches
/// Kubernetes and limits a broken template to one pod.
fn next<'a>(set: &StatefulSet, pods: &'a [Pod]) -> Option<&'a Pod> {
    let set_pods: Vec<&Pod> = pods.iter().filter(|pod| is_of_set(set, pod)).collect();
    let is_being_replaced = |pod: &&Pod| {
        api::is_deleted(*pod) || (!is_old(set, pod) && pod_state(pod) != PodState::Ready)
    };
    if set_pods.iter().any(is_being_replaced) {
        return None;
    }
    let replicas = set.spec.as_ref().and_then(|spec| spec.replicas).unwrap_or(1);
    let is_one_missing = i32::try_from(set_pods.len()).is_ok_and(|count| count < replicas);
    // The API server may be rejecting the missing pod because of its template, or because pods that
    // cannot start have exhausted a quota.
    let is_deletable = |pod: &&Pod| is_stuck(set, pod) && !(is_one_missing && has_started(pod));
    set_pods.into_iter().filter(is_deletable).max_by_key(|pod| ordinal(pod))
}

fn is_of_set(set: &StatefulSet, pod: &Pod) -> bool {
    pod.owner_references().iter().any(|owner| Some(&owner.uid) == set.metadata.uid.as_ref())
}

/// Returns whether the pod's revision differs from the StatefulSet's latest observed one.
fn is_old(set: &StatefulSet, pod: &Pod) -> bool {
    let newest = set.status.as_ref().and_then(|status| status.update_revision.as_ref());
    newest.is_some() && pod.labels().get(REVISION).is_some_and(|r| Some(r) != newest)
}

/// Returns whether the pod is broken and its controller has failed to replace it. A pod on an
/// unreachable node may still be healthy.
fn is_stuck(set: &StatefulSet, pod: &Pod) -> bool {
    let status = set.status.as_ref();
    let is_observed = status.is_some_and(|s| s.observed_generation == set.metadata.generation);
    is_observed
        && !is_on_delete(set)
        && is_old(set, pod)
        && !api::is_deleted(pod)
        && !is_node_unreachable(pod)
        && pod_state(pod) != PodState::Ready
}

/// Whether the pod's container runs or has run.
fn has_started(pod: &Pod) -> bool {
    let Some(container) = main_container(pod) else { return false };
    let is_started = |state: &ContainerState| state.running.is_some() || state.terminated.is_some();
    [&container.state, &container.last_state].into_iter().flatten().any(is_started)
}

fn ordinal(pod: &Pod) -> Option<u32> {
    pod.metadata.name.as_ref()?.rsplit('-').next()?.parse().ok()
}

#[cfg(test)]
mod tests;
