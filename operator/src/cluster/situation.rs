//! Converts the live state to the planner's input. No I/O.

use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod};
use k8s_openapi::jiff::{SignedDuration, Timestamp};
use kube::ResourceExt;

use super::dereference::Live;
use super::existing::{broker_id, volume_ids};
use super::identity::Identity;
use super::joining;
use super::names;
use super::plan::{Request, Seen, Situation, Volume};
use super::validate::Wanted;
use super::{build, defaults};
use crate::api;
use crate::eviction;
use crate::labels::{BROKER_ID, REPLACE_VOLUME, ZONE};
use crate::workload::{is_unheard, pod_state, running_since, set_state};

/// Log recovery time after which an unready broker counts as stuck. A spec change then restarts it,
/// and with it the recovery.
const RECOVERY_LIMIT: SignedDuration = SignedDuration::from_mins(10);

pub(crate) fn situation(wanted: &Wanted, live: &Live, now: Timestamp) -> Situation {
    let mut brokers = Vec::new();
    let mut lingering: Vec<i32> = live.pods.iter().filter_map(pod_id).collect();
    for set in &live.sets {
        let Some(id) = broker_id(set) else { continue };
        lingering.push(id);
        if api::is_deleted(set) {
            continue;
        }
        let pod = live.pod(&names::pod(&wanted.name, id));
        let broker = wanted.brokers.iter().find(|b| b.id == id);
        let state = set_state(set);
        brokers.push(Seen {
            id,
            // Departing brokers are not updated.
            current: broker.is_none_or(|b| !state.outdated && build::is_current(wanted, b, set)),
            rolled_out: state.rolled_out,
            keeps_pod: state.keeps_pods,
            starting: pod
                .and_then(running_since)
                .is_some_and(|since| now.duration_since(since) < RECOVERY_LIMIT),
            evicted: pod.is_some_and(|pod| eviction::going(pod, now)),
            runs: pod.and_then(running_since).is_some(),
            unheard: pod.is_some_and(is_unheard),
            pod: pod.map(pod_state),
            holds: pod.is_some_and(holds),
            ending: pod.is_some_and(api::is_deleted),
            given_up: pod.and_then(request) == Some(Request::Anyway),
            joins: joining::joins(id, pod, set),
            can_join: wanted.identity().is_some_and(|identity| identity.names_others_to(id)),
            withheld: wanted.withheld.contains(&id),
            zone: pod.and_then(zone),
            volume: live.claim(&names::volume(&wanted.name, id)).map(volume),
        });
    }
    brokers.sort_by_key(|b| b.id);
    // A pod whose StatefulSet exists is not a leftover.
    lingering.retain(|id| !brokers.iter().any(|b| b.id == *id));
    Situation {
        name: wanted.name.clone(),
        wanted: wanted.ids(),
        brokers,
        lingering,
        claims: volume_ids(live),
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

fn pod_id(pod: &Pod) -> Option<i32> {
    pod.metadata.labels.as_ref()?.get(BROKER_ID)?.parse().ok()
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

/// Reads the replacement request from a claim, or from a pod whose claim is gone.
fn request(object: &impl ResourceExt) -> Option<Request> {
    object.annotations().get(REPLACE_VOLUME).and_then(|value| Request::parse(value))
}

fn volume(claim: &PersistentVolumeClaim) -> Volume {
    let phase = claim.status.as_ref().and_then(|s| s.phase.as_deref());
    Volume {
        uid: claim.uid().unwrap_or_default(),
        lost: phase == Some("Lost"),
        deleted: api::is_deleted(claim),
        request: request(claim),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn claim(annotation: Value, phase: &str) -> PersistentVolumeClaim {
        serde_json::from_value(json!({
            "metadata": {"name": "data-demo-1", "uid": "u1", "annotations": {"vltava.dev/replace-volume": annotation}},
            "status": {"phase": phase}}))
        .unwrap()
    }

    #[test]
    fn reads_request_from_annotation_and_loss_from_phase() {
        let asked = volume(&claim(json!("true"), "Bound"));
        assert_eq!((asked.uid.as_str(), asked.lost, asked.deleted), ("u1", false, false));
        assert_eq!(asked.request, Some(Request::Safely));
        assert_eq!(volume(&claim(json!("force"), "Lost")).request, Some(Request::Anyway));
        let lost = volume(&claim(json!("yes"), "Lost"));
        assert_eq!((lost.lost, lost.request), (true, None), "another word is no request");
        assert!(!volume(&claim(json!("false"), "Pending")).lost);
    }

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
