//! Manages a Connector's dedicated Connect, which is garbage collected with it.
//!
//! Uses create and replace, since an apply could take over a concurrently created Connect.

use crds::Reason;
use crds::connect::resource::{Connect, ConnectSpec};
use crds::connector::resource::{Connector, Workers, workers_name};
use crds::pod::PodSettings;
use kube::{Resource as _, ResourceExt as _};

use crate::kubernetes::labels::{CONNECTOR_KEY, Labels};
use crate::kubernetes::ownership::{Owner, owner_of};
use crate::kubernetes::{Health, KubeError, api, conditions, inherit};
use crate::names::connect::group_id;
use crate::reconciler::{Context, Reconcile as _};

const CONFIG_TOPIC: &str = "config.storage.topic";

/// Creates or updates the dedicated Connect, if any, and returns it.
pub(super) async fn apply(
    object: &Connector,
    existing: Option<Connect>,
    ctx: &Context,
) -> Result<Option<Connect>, KubeError> {
    let Some(desired) = connect_to_write(object, existing.as_ref()) else { return Ok(existing) };
    let written = match existing {
        None => api::create(&ctx.client, Connector::MANAGER, &desired).await?,
        Some(_) => api::replace(&ctx.client, Connector::MANAGER, &desired).await?,
    };
    Ok(Some(written))
}

/// Returns the Connect to create or update, or `None` if no write is needed.
fn connect_to_write(object: &Connector, existing: Option<&Connect>) -> Option<Connect> {
    if object.spec.connect_ref.is_some() {
        return None;
    }
    let workers = object.spec.workers.as_ref()?;
    let Some(existing) = existing else {
        let name = object.name_any();
        let namespace = object.namespace().unwrap_or_default();
        let metadata =
            labels(&name).meta(workers_name(&name), &namespace, object.controller_owner_ref(&()));
        return Some(Connect { metadata, spec: spec(object, workers, None), status: None });
    };
    let spec = spec(object, workers, Some(&existing.spec));
    let mut desired =
        Connect { metadata: owner(object).adopt(&existing.metadata), spec, ..existing.clone() };
    inherit::stamp(&mut desired.metadata);
    (desired != *existing
        && ownership_conflict(object, existing).is_none()
        && !api::is_deleted(existing))
    .then_some(desired)
}

/// Preserves the Connect's image, pod settings and configuration, except for the config topic.
/// `workers.pod` overrides the placement.
fn spec(object: &Connector, workers: &Workers, existing: Option<&ConnectSpec>) -> ConnectSpec {
    let mut spec =
        existing.cloned().unwrap_or_else(|| ConnectSpec::new(workers.cluster_ref.clone()));
    spec.cluster_ref = workers.cluster_ref.clone();
    spec.replicas = workers.replicas;
    spec.storage = workers.storage.clone();
    spec.resources.clone_from(&workers.resources);
    if let Some(placement) = workers.pod.clone() {
        let mut pod = spec.pod.take().unwrap_or_default();
        pod.node_selector = placement.node_selector;
        pod.topology_spread_constraints = placement.topology_spread_constraints;
        spec.pod = (pod != PodSettings::default()).then_some(pod);
    }
    // The topic is unique per object, so that workers never start a deleted Connector's connector.
    // Restored workers keep theirs, although the UID has changed.
    let prefix = format!("{}-configs-", group_id(&workers_name(&object.name_any())));
    let topic = spec.config.entry(CONFIG_TOPIC.to_owned()).or_default();
    if !topic.starts_with(&prefix) {
        *topic = prefix + &object.uid().unwrap_or_default();
    }
    spec
}

/// Returns a health status if the Connector needs a dedicated Connect but does not own this one, or
/// another Connector owns it.
pub(super) fn ownership_conflict(object: &Connector, connect: &Connect) -> Option<Health> {
    if object.spec.workers.is_some() {
        return owner(object).check(connect).err().map(|conflict| {
            if conflict.is_transient() {
                Health::reconciling(Reason::ConnectNotReady, conflict.to_string())
            } else {
                conflict.health()
            }
        });
    }
    let (_, other) = owner_of(&connect.metadata).filter(|(kind, _)| *kind == Connector::KIND)?;
    // An administrator may have orphaned the Connect to share it.
    connect.owner_references().first()?;
    let name = connect.name_any();
    let text = format!("Connect {name} runs Connector {other} and no other: use another Connect");
    Some(Health::stalled(Reason::Conflict, text))
}

/// Returns whether the Connector should run on this Connect.
pub(crate) fn runs_on(object: &Connector, connect: &Connect) -> bool {
    object.connect_name() == connect.metadata.name && ownership_conflict(object, connect).is_none()
}

fn labels(connector: &str) -> Labels<'_> {
    Labels { owner_key: CONNECTOR_KEY, owner: connector, component: "connect" }
}

fn owner(object: &Connector) -> Owner {
    labels(&object.name_any()).owned_by(object.controller_owner_ref(&()))
}

/// Surfaces an unready dedicated Connect in the Connector's status, where users look.
pub(super) fn unready_health(object: &Connector, connect: &Connect) -> Option<Health> {
    object.spec.workers.as_ref()?;
    let generation = connect.metadata.generation;
    let status = connect.status.as_ref().filter(|status| status.observed_generation == generation);
    let conditions = status.map_or_default(|status| status.conditions.as_slice());
    if conditions::is_ready(conditions, generation) {
        return None;
    }
    let ready = conditions.iter().find(|condition| condition.type_ == "Ready");
    let cause = ready.map_or("waiting for the operator", |ready| ready.message.as_str());
    let text = format!("Connect {}: {cause}", connect.name_any());
    Some(match conditions::is_stalled(conditions) {
        true => Health::stalled(Reason::ConnectNotReady, text),
        false => Health::reconciling(Reason::ConnectNotReady, text),
    })
}

#[cfg(test)]
mod tests;
