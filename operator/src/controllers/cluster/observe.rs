//! Converts the live state to the planner's input. No I/O.

use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::jiff::{SignedDuration, Timestamp};
use kube::ResourceExt as _;

use super::dereference::Live;
use super::existing::ids_with_all_volumes;
use super::node_claims::request;
use super::plan::{ClusterState, NodeState, Request};
use super::validate::Desired;
use super::{build, joining, security};
use crate::cluster_info::identity::{Identity, has_address};
use crate::cluster_info::members::{broker_id, node_id};
use crate::cluster_info::security_stage::Stage;
use crate::cluster_info::{defaults, recovery};
use crate::kubernetes::api;
use crate::kubernetes::labels::ZONE;
use crate::names::cluster as names;
use crate::workload::{
    is_being_evicted, is_node_unreachable, is_on_delete, is_stuck, lacks_pods, main_container,
    pod_state, running_since, set_state,
};

/// Log recovery time after which an unready broker counts as stuck. A spec change then restarts it,
/// and with it the recovery.
const RECOVERY_LIMIT: SignedDuration = SignedDuration::from_mins(10);

pub(crate) fn observed(desired: &Desired, live: &Live, now: Timestamp) -> ClusterState {
    let mut brokers = Vec::new();
    let mut terminating_ids: Vec<i32> = live.pods.iter().filter_map(node_id).collect();
    for set in &live.sets {
        let Some(id) = broker_id(set) else { continue };
        terminating_ids.push(id);
        if api::is_deleted(set) {
            continue;
        }
        let pod = live.pod(&names::pod(&desired.name, id));
        let broker = desired.brokers.iter().find(|b| b.id == id);
        let state = set_state(set);
        let is_withheld = desired.withheld.contains(&id);
        let volume = desired.claims(live, id).volume(is_withheld);
        brokers.push(NodeState {
            id,
            // Departing brokers are not updated.
            current: broker.is_none_or(|b| !state.outdated && build::is_current(desired, b, set)),
            pool: desired.members().get(id).map(|member| member.pool.clone()),
            proven: is_on_delete(set),
            stuck: pod.map_or_else(|| lacks_pods(set), |pod| is_stuck(pod, now)),
            has_crashed: pod.and_then(main_container).is_some_and(|main| main.restart_count > 0),
            rolled_out: state.rolled_out,
            keeps_pod: state.keeps_pods,
            starting: pod
                .and_then(running_since)
                .is_some_and(|since| now.duration_since(since) < RECOVERY_LIMIT),
            evicted: pod.is_some_and(|pod| is_being_evicted(pod, now)),
            container_running: pod.and_then(running_since).is_some(),
            node_unreachable: pod.is_some_and(is_node_unreachable),
            pod: pod.map(pod_state),
            holds_volume: pod.is_some_and(holds_volume),
            terminating: pod.is_some_and(api::is_deleted),
            accepts_data_loss: pod.and_then(request) == Some(Request::Force),
            joins: joining::joins(id, pod, set),
            can_join: desired.identity().is_some_and(|identity| identity.has_other_voters_for(id)),
            withheld: is_withheld && volume.is_none(),
            zone: pod.and_then(zone),
            volume,
        });
    }
    brokers.sort_by_key(|b| b.id);
    // A pod whose StatefulSet exists is not a leftover.
    terminating_ids.retain(|id| !brokers.iter().any(|b| b.id == *id));
    ClusterState {
        name: desired.name.clone(),
        desired: desired.ids(),
        controllers: desired.members().controllers(),
        reachable_controllers: reachable_controllers(desired, live),
        brokers,
        terminating_ids,
        claims: ids_with_all_volumes(live, desired.members()),
        scaling: live.status.scaling.clone().unwrap_or_default(),
        bootstrapped: desired.identity().is_some_and(|identity| identity.recorded.bootstrapped),
        initial_voters: desired.identity().map_or(1, |identity| identity.voters.len()),
        voters: desired.identity().map_or_default(Identity::current_voters),
        internal_topics: defaults::internal_topics(&desired.config),
        delete_volumes: desired.delete_volumes,
        replace_lost: desired.replace_lost,
        keep_features: desired.keep_features,
        max_unavailable: desired.max_unavailable,
        bandwidth: desired.bandwidth,
        defers_restarts: defers_restarts(desired, live),
        skips_preflight: desired.skips_preflight,
    }
}

/// Returns whether outdated brokers wait for a maintenance window. A requested restart, a change of
/// the security mode, a listener that clients may no longer reach, new controllers, whose
/// addresses every node needs, and edits during a recovery do not wait.
pub(super) fn defers_restarts(desired: &Desired, live: &Live) -> bool {
    desired.restart_policy.defers_edits
        && live.status.recovery.as_ref().is_none_or(recovery::is_done)
        && desired.security.stage == Stage::at(desired.security.target)
        && live.sets.iter().all(|set| build::is_restarted(desired, set))
        && reachable_controllers(desired, live) == desired.controller_ids()
        && !security::has_outdated_listener(desired, live)
}

/// Returns the desired controllers whose address is in every node's StatefulSet and current pod.
fn reachable_controllers(desired: &Desired, live: &Live) -> Vec<i32> {
    let mut controllers = desired.controller_ids();
    for set in live.sets.iter().filter(|set| !api::is_deleted(*set)) {
        let template = set.spec.as_ref().and_then(|spec| spec.template.spec.as_ref());
        let pod = broker_id(set).and_then(|id| live.pod(&names::pod(&desired.name, id)));
        controllers.retain(|id| {
            has_address(template, *id) && pod.is_none_or(|pod| has_address(pod.spec.as_ref(), *id))
        });
    }
    controllers
}

/// The zone that a broker took for its rack when it started.
fn zone(pod: &Pod) -> Option<String> {
    pod.labels().get(ZONE).filter(|zone| !zone.is_empty()).cloned()
}

/// Returns whether a pod protects its volumes from deletion, by Kubernetes' rule
/// (<https://kubernetes.io/docs/concepts/storage/persistent-volumes/#storage-object-in-use-protection>).
fn holds_volume(pod: &Pod) -> bool {
    let node = pod.spec.as_ref().and_then(|s| s.node_name.as_ref());
    !api::is_deleted(pod) && node.is_some_and(|node| !node.is_empty())
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn pod_holds_volume_from_scheduling_until_deletion() {
        let pod = |metadata: Value, spec: Value| -> Pod {
            serde_json::from_value(json!({"metadata": metadata, "spec": spec})).unwrap()
        };
        assert!(holds_volume(&pod(json!({}), json!({"containers": [], "nodeName": "n"}))));
        assert!(!holds_volume(&pod(json!({}), json!({"containers": []}))));
        let gone = json!({"deletionTimestamp": "2026-01-01T00:00:00Z"});
        assert!(!holds_volume(&pod(gone, json!({"containers": [], "nodeName": "n"}))));
    }

    #[test]
    fn empty_zone_is_none() {
        let pod = |value: &str| -> Pod {
            let labels = json!({"topology.kubernetes.io/zone": value});
            serde_json::from_value(json!({"metadata": {"labels": labels}})).unwrap()
        };
        assert_eq!(zone(&pod("a")).as_deref(), Some("a"));
        assert_eq!(zone(&pod("")), None);
        assert_eq!(zone(&Pod::default()), None);
    }
}
