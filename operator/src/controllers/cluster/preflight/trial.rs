//! Tries a new image, placement or size in a short-lived pod before the only broker is stopped.
//! Larger clusters need no trial, because their rolling update stops at the first broker.

use crds::Reason;
use crds::cluster::resource::Cluster;
use k8s_openapi::api::core::v1::{Container, Pod, PodSpec, ResourceRequirements};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use kube::ResourceExt as _;
use kube::api::ObjectMeta;
use serde_json::json;

use super::{Desired, Live, failed, next_pod};
use crate::cluster_info::members::broker_id;
use crate::kubernetes::labels::SPEC_HASH;
use crate::kubernetes::ownership::owner_of;
use crate::kubernetes::{Health, KubeError, api};
use crate::names::cluster as names;
use crate::reconciler::{Context, Reconcile as _};
use crate::workload::{
    self, PodState, Quantities, hash, is_unschedulable, milli_units, pod_state, same_resources,
};

/// Starts the trial if one is needed, and returns a health status until it has succeeded.
pub(super) async fn run(
    ctx: &Context,
    desired: &Desired,
    live: &Live,
) -> Result<Option<Health>, KubeError> {
    let Some(trial) = trial_pod(ctx, desired, live) else { return Ok(None) };
    let name = trial.name_any();
    let found = api::get_owned(&ctx.client, &desired.as_owner(), &desired.namespace, &name).await?;
    let pod = match found {
        Some(pod) => pod,
        None => match api::create(&ctx.client, Cluster::MANAGER, &trial).await {
            // A quota or policy that admits the broker need not admit an additional pod.
            Err(failure) if failure.is_rejection() => {
                tracing::warn!(cluster = desired.name, %failure, "restarting without a trial");
                return Ok(None);
            }
            created => created?,
        },
    };
    let text = |state: &str| format!("the broker keeps running until pod {name} has run: {state}");
    let exit_code = exit_code(&pod).filter(|_| !api::is_deleted(&pod));
    Ok(match (exit_code, pod_state(&pod)) {
        (Some(0), _) => None,
        (None, PodState::Waiting(state)) if !is_unschedulable(&pod) => {
            Some(Health::reconciling(Reason::Rolling, text(&state)))
        }
        (_, PodState::Ready) => Some(Health::reconciling(Reason::Rolling, text("is running"))),
        (_, PodState::Waiting(state) | PodState::Failing(state)) => {
            Some(failed(Reason::PodFailing, &text(&state)))
        }
    })
}

/// Deletes the trial's pod once its spec has been applied, changed or reverted.
pub(crate) async fn clean_up(
    ctx: &Context,
    desired: &Desired,
    live: &Live,
) -> Result<(), KubeError> {
    let name = names::trial(&desired.name);
    let found = api::get::<Pod>(&ctx.client, &desired.namespace, &name).await?;
    let Some(pod) = found else { return Ok(()) };
    // A restore removes the owner reference, and the pod has no labels by which to adopt it.
    if owner_of(&pod.metadata).is_none() && pod.annotations().contains_key(SPEC_HASH) {
        return api::delete(&ctx.client, &pod).await;
    }
    let is_same = |next: Pod| next.annotations().get(SPEC_HASH) == pod.annotations().get(SPEC_HASH);
    if !desired.as_owner().owns(&pod) || trial_pod(ctx, desired, live).is_some_and(is_same) {
        Ok(())
    } else {
        api::delete(&ctx.client, &pod).await
    }
}

fn trial_pod(ctx: &Context, desired: &Desired, live: &Live) -> Option<Pod> {
    let ([set], [broker]) = (&live.sets[..], &live.pods[..]) else { return None };
    let next = next_pod(ctx, desired, broker_id(set)?, set)?.spec?;
    let current = set.spec.as_ref()?.template.spec.as_ref()?;
    let is_resized = !same_resources(&resources_of(current), &resources_of(&next));
    if (!is_resized && fingerprint(&next) == fingerprint(current))
        || pod_state(broker) != PodState::Ready
    {
        return None;
    }
    let resources = if is_resized {
        increase(&resources_of(broker.spec.as_ref()?), resources_of(&next))
    } else {
        workload::resources(None, ["10m", "32Mi"], "128Mi")
    };
    let hash = hash::of([json!([fingerprint(&next), resources]).to_string().as_str()]);
    let broker_container = next.containers.first()?.clone();
    let container = Container {
        name: "preflight".to_owned(),
        image: broker_container.image,
        image_pull_policy: broker_container.image_pull_policy,
        args: Some(vec!["--version".to_owned()]),
        resources: Some(resources),
        security_context: broker_container.security_context,
        ..Default::default()
    };
    let mut spec = PodSpec {
        containers: vec![container],
        init_containers: None,
        restart_policy: Some("Never".to_owned()),
        topology_spread_constraints: None,
        volumes: None,
        ..next
    };
    // The running broker must not repel the pod.
    spec.affinity.get_or_insert_default().pod_anti_affinity = None;
    // The cluster's labels would make the pod an endpoint of its Services.
    let metadata = ObjectMeta {
        name: Some(names::trial(&desired.name)),
        namespace: Some(desired.namespace.clone()),
        annotations: Some([(SPEC_HASH.to_owned(), hash)].into()),
        owner_references: desired.owner.clone().map(|owner| vec![owner]),
        ..Default::default()
    };
    Some(Pod { metadata, spec: Some(spec), status: None })
}

fn resources_of(pod: &PodSpec) -> ResourceRequirements {
    pod.containers.first().and_then(|container| container.resources.clone()).unwrap_or_default()
}

/// Returns the new limits, and the requests that the running broker does not hold yet. If no node
/// has capacity for those, stopping the broker cannot make its next pod fit.
fn increase(running: &ResourceRequirements, next: ResourceRequirements) -> ResourceRequirements {
    let mut requests = Quantities::new();
    // A request defaults to its limit.
    for (name, needed) in next.limits.iter().chain(&next.requests).flatten() {
        let held = running.requests.as_ref().and_then(|all| milli_units(&all.get(name)?.0));
        let missing = milli_units(&needed.0).unwrap_or_default() - held.unwrap_or_default();
        requests.insert(name.clone(), Quantity(format!("{:.0}m", missing.max(0.0))));
    }
    ResourceRequirements { requests: Some(requests), ..next }
}

/// Hashes the image and the placement.
fn fingerprint(pod: &PodSpec) -> String {
    let image = pod.containers.first().map(|container| &container.image);
    let nodes = pod.affinity.as_ref().and_then(|affinity| affinity.node_affinity.as_ref());
    let scheduler = pod.scheduler_name.as_deref().unwrap_or("default-scheduler");
    let placement =
        json!([pod.node_selector, nodes, pod.tolerations, pod.runtime_class_name, scheduler]);
    let fields = json!([image, pod.image_pull_secrets, placement]);
    hash::of([fields.to_string().as_str()])
}

fn exit_code(pod: &Pod) -> Option<i32> {
    let mut containers = pod.status.as_ref()?.container_statuses.iter().flatten();
    containers.find_map(|status| Some(status.state.as_ref()?.terminated.as_ref()?.exit_code))
}
