//! Determines whether a broker with an empty volume would join its cluster or bootstrap a second
//! one. No I/O.
//!
//! Current templates read the bootstrap flag from the ConfigMap and list another voter, which also
//! restrains older brokers. Older StatefulSets get both on their next restart, and their volumes
//! must not be deleted before that.

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{
    ConfigMapKeySelector, Container, EnvVar, EnvVarSource, Pod, PodSpec,
};

use super::dereference::Live;
use super::existing::set_ids;
use super::node_claims::NodeClaims;
use crate::cluster_info::identity::{BOOTSTRAPPED, Identity, voters_of};
use crate::cluster_info::members::Members;
use crate::kubernetes::api;
use crate::names::cluster as names;

/// Tells a broker to join an existing cluster and never bootstrap one.
const JOIN_ONLY: &str = "VLTAVA_JOIN_ONLY";

/// Builds the variable. Containers resolve it at startup, so changing it causes no restart.
pub(super) fn variable(cluster: &str) -> EnvVar {
    let bootstrapped = ConfigMapKeySelector {
        name: names::identity(cluster),
        key: BOOTSTRAPPED.to_owned(),
        optional: Some(true),
    };
    let source = EnvVarSource { config_map_key_ref: Some(bootstrapped), ..Default::default() };
    EnvVar { name: JOIN_ONLY.to_owned(), value_from: Some(source), ..Default::default() }
}

/// Returns whether broker `id` would join, based on its pod or else its StatefulSet.
pub(super) fn joins(id: i32, pod: Option<&Pod>, set: &StatefulSet) -> bool {
    let template = set.spec.as_ref().and_then(|spec| spec.template.spec.as_ref());
    let is_observed = |set: &StatefulSet| {
        let observed_generation = set.status.as_ref().and_then(|status| status.observed_generation);
        observed_generation.is_some() && observed_generation == set.metadata.generation
    };
    // The next pod's template is at least as new as the current pod's.
    let next_pod_joins = match pod {
        Some(pod) => pod.spec.as_ref().is_some_and(|spec| is_join_only(spec, id)),
        None => is_observed(set),
    };
    next_pod_joins && template.is_some_and(|spec| is_join_only(spec, id))
}

fn is_join_only(spec: &PodSpec, id: i32) -> bool {
    let has_variable = |container: &Container| {
        container.env.iter().flatten().any(|variable| variable.name == JOIN_ONLY)
    };
    let has_other_voters = |container: &Container| {
        container.args.as_deref().and_then(voters_of).is_some_and(|voters| voters != [id])
    };
    spec.containers.first().is_some_and(|broker| has_variable(broker) && has_other_voters(broker))
}

/// Returns brokers whose missing volumes must not be recreated yet. Each needs a recorded
/// replacement, so that it is checked and completed, and must not bootstrap a second cluster.
pub(super) fn withheld(
    cluster: &str,
    live: &Live,
    identity: Option<&Identity>,
    members: &Members,
) -> Vec<i32> {
    let Some(recorded) =
        identity.map(|identity| &identity.recorded).filter(|recorded| recorded.bootstrapped)
    else {
        return Vec::new();
    };
    // Older releases recorded no brokers and created a volume for every StatefulSet.
    let had_volumes =
        if recorded.brokers.is_empty() { set_ids(live) } else { recorded.brokers.clone() };
    let is_withheld = |id: &i32| {
        let claims = NodeClaims::of(cluster, live, members, *id);
        !claims.missing.is_empty() && (claims.has_old() || !is_replaced(cluster, live, *id))
    };
    had_volumes.into_iter().filter(is_withheld).collect()
}

/// Returns whether a replacement is recorded for this broker and it would join with an empty
/// volume.
fn is_replaced(cluster: &str, live: &Live, id: i32) -> bool {
    let replacing = live.status.scaling.as_ref().and_then(|scaling| scaling.replacing.as_ref());
    let set = live.set(&names::broker(cluster, id)).filter(|set| !api::is_deleted(*set));
    let pod = live.pod(&names::pod(cluster, id));
    replacing.is_some_and(|replacing| replacing.id == id)
        && set.is_some_and(|set| joins(id, pod, set))
}
