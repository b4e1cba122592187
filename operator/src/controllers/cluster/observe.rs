//! Converts the live state to the planner's input. No I/O.

use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::jiff::{SignedDuration, Timestamp};
use kube::ResourceExt as _;

use super::dereference::Live;
use super::existing::ids_with_all_volumes;
use super::node_claims::request;
use super::plan::{Request, Seen, Situation};
use super::validate::Wanted;
use super::{build, joining};
use crate::cluster_info::defaults;
use crate::cluster_info::identity::{Identity, has_address};
use crate::cluster_info::members::{broker_id, node_id};
use crate::kubernetes::api;
use crate::kubernetes::labels::ZONE;
use crate::names::cluster as names;
use crate::workload::{is_being_evicted, is_unheard, pod_state, running_since, set_state};

/// Log recovery time after which an unready broker counts as stuck. A spec change then restarts it,
/// and with it the recovery.
const RECOVERY_LIMIT: SignedDuration = SignedDuration::from_mins(10);

pub(crate) fn situation(wanted: &Wanted, live: &Live, now: Timestamp) -> Situation {
    let mut brokers = Vec::new();
    let mut lingering: Vec<i32> = live.pods.iter().filter_map(node_id).collect();
    for set in &live.sets {
        let Some(id) = broker_id(set) else { continue };
        lingering.push(id);
        if api::is_deleted(set) {
            continue;
        }
        let pod = live.pod(&names::pod(&wanted.name, id));
        let broker = wanted.brokers.iter().find(|b| b.id == id);
        let state = set_state(set);
        let is_withheld = wanted.withheld.contains(&id);
        let volume = wanted.claims(live, id).volume(is_withheld);
        brokers.push(Seen {
            id,
            // Departing brokers are not updated.
            current: broker.is_none_or(|b| !state.outdated && build::is_current(wanted, b, set)),
            rolled_out: state.rolled_out,
            keeps_pod: state.keeps_pods,
            starting: pod
                .and_then(running_since)
                .is_some_and(|since| now.duration_since(since) < RECOVERY_LIMIT),
            evicted: pod.is_some_and(|pod| is_being_evicted(pod, now)),
            runs: pod.and_then(running_since).is_some(),
            unheard: pod.is_some_and(is_unheard),
            pod: pod.map(pod_state),
            holds: pod.is_some_and(holds),
            ending: pod.is_some_and(api::is_deleted),
            given_up: pod.and_then(request) == Some(Request::Anyway),
            joins: joining::joins(id, pod, set),
            can_join: wanted.identity().is_some_and(|identity| identity.names_others_to(id)),
            withheld: is_withheld && volume.is_none(),
            zone: pod.and_then(zone),
            volume,
        });
    }
    brokers.sort_by_key(|b| b.id);
    // A pod whose StatefulSet exists is not a leftover.
    lingering.retain(|id| !brokers.iter().any(|b| b.id == *id));
    Situation {
        name: wanted.name.clone(),
        wanted: wanted.ids(),
        controllers: wanted.members().controllers(),
        reachable_controllers: reachable_controllers(wanted, live),
        brokers,
        lingering,
        claims: ids_with_all_volumes(live, wanted.members()),
        scaling: live.status.scaling.clone().unwrap_or_default(),
        founded: wanted.identity().is_some_and(|identity| identity.noted.founded),
        first_voters: wanted.identity().map_or(1, |identity| identity.voters.len()),
        voters: wanted.identity().map(Identity::voters_now).unwrap_or_default(),
        own_topics: defaults::own_topics(&wanted.config),
        delete_volumes: wanted.delete_volumes,
        replace_lost: wanted.replace_lost,
        keep_features: wanted.keep_features,
        together: wanted.together,
        bandwidth: wanted.bandwidth,
    }
}

/// Returns the desired controllers whose address is in every node's StatefulSet and current pod.
fn reachable_controllers(wanted: &Wanted, live: &Live) -> Vec<i32> {
    let mut controllers = wanted.controller_ids();
    for set in live.sets.iter().filter(|set| !api::is_deleted(*set)) {
        let template = set.spec.as_ref().and_then(|spec| spec.template.spec.as_ref());
        let pod = broker_id(set).and_then(|id| live.pod(&names::pod(&wanted.name, id)));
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
fn holds(pod: &Pod) -> bool {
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
        assert!(holds(&pod(json!({}), json!({"containers": [], "nodeName": "n"}))));
        assert!(!holds(&pod(json!({}), json!({"containers": []}))));
        let gone = json!({"deletionTimestamp": "2026-01-01T00:00:00Z"});
        assert!(!holds(&pod(gone, json!({"containers": [], "nodeName": "n"}))));
    }

    #[test]
    fn an_empty_zone_is_none() {
        let pod = |value: &str| -> Pod {
            let labels = json!({"topology.kubernetes.io/zone": value});
            serde_json::from_value(json!({"metadata": {"labels": labels}})).unwrap()
        };
        assert_eq!(zone(&pod("a")).as_deref(), Some("a"));
        assert_eq!(zone(&pod("")), None);
        assert_eq!(zone(&Pod::default()), None);
    }
}
