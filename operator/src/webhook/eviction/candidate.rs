//! The state of a pod proposed for eviction. No I/O.

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt as _;

use crate::cluster_info::members::broker_id;
use crate::kubernetes::api;
use crate::kubernetes::labels::{BROKER_ID, CLUSTER_KEY};
use crate::workload::{is_being_evicted, is_on_delete, running_since};

/// A broker's pod.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Candidate {
    pub(crate) cluster: String,
    pub(crate) id: i32,
    /// Whether the container is running and not terminating.
    pub(crate) is_running: bool,
}

/// Returns the candidate for a broker pod, or `None` for other pods.
pub(crate) fn candidate(pod: &Pod) -> Option<Candidate> {
    let labels = pod.labels();
    Some(Candidate {
        cluster: labels.get(CLUSTER_KEY)?.clone(),
        id: labels.get(BROKER_ID)?.parse().ok()?,
        is_running: !api::is_deleted(pod) && running_since(pod).is_some(),
    })
}

/// Describes an ongoing disruption of another broker, which the cluster cannot see until that
/// broker stops.
pub(crate) fn disruption(
    candidate: &Candidate,
    sets: &[StatefulSet],
    pods: &[Pod],
    now: Timestamp,
) -> Option<String> {
    let rolling = sets.iter().find(|set| {
        broker_id(set) != Some(candidate.id) && !api::is_deleted(*set) && is_rolling(set)
    });
    if let Some(set) = rolling {
        return Some(format!("pod {}-0 is being replaced", set.name_any()));
    }
    let is_other_evicted =
        |pod: &&Pod| candidate_id(pod) != Some(candidate.id) && is_being_evicted(pod, now);
    pods.iter().find(is_other_evicted).map(|pod| format!("pod {} is being evicted", pod.name_any()))
}

fn candidate_id(pod: &Pod) -> Option<i32> {
    pod.labels().get(BROKER_ID)?.parse().ok()
}

/// Returns whether a StatefulSet's pod is being updated.
fn is_rolling(set: &StatefulSet) -> bool {
    set.status.as_ref().is_some_and(|status| {
        status.observed_generation != set.metadata.generation
            || (!is_on_delete(set) && status.current_revision != status.update_revision)
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn pod(id: i32, annotations: Value) -> Pod {
        serde_json::from_value(json!({
            "metadata": {"name": format!("demo-{id}-0"), "annotations": annotations,
                "labels": {"vltava.dev/cluster": "demo", "vltava.dev/broker-id": id.to_string()}},
            "status": {"containerStatuses": [{"name": "broker", "image": "i", "imageID": "", "ready": true, "restartCount": 0,
                "state": {"running": {"startedAt": "2026-01-01T00:00:00Z"}}}]}}))
        .unwrap()
    }

    fn set(id: i32, observed: i32, update: &str) -> StatefulSet {
        serde_json::from_value(json!({
            "metadata": {"name": format!("demo-{id}"), "generation": 2, "labels": {"vltava.dev/broker-id": id.to_string()}},
            "spec": {"replicas": 1, "selector": {}, "serviceName": "s", "template": {}},
            "status": {"observedGeneration": observed, "replicas": 1, "readyReplicas": 1, "currentRevision": "a", "updateRevision": update}}))
        .unwrap()
    }

    fn at(text: &str) -> Timestamp {
        text.parse().unwrap()
    }

    #[test]
    fn identifies_broker_pod_by_labels() {
        let found = candidate(&pod(1, json!({}))).unwrap();
        assert_eq!((found.cluster.as_str(), found.id, found.is_running), ("demo", 1, true));
        let mut other = pod(1, json!({}));
        other.metadata.labels.as_mut().unwrap().remove("vltava.dev/broker-id");
        assert_eq!(candidate(&other), None);
        let mut pending = pod(1, json!({}));
        pending.status = None;
        assert!(!candidate(&pending).unwrap().is_running);
    }

    #[test]
    fn detects_concurrent_restart_or_eviction() {
        let now = at("2026-01-01T00:00:20Z");
        let one = candidate(&pod(1, json!({}))).unwrap();
        let say = |sets: &[StatefulSet], pods: &[Pod]| disruption(&one, sets, pods, now);
        assert_eq!(
            say(&[set(0, 2, "a"), set(1, 1, "b")], &[]),
            None,
            "its own roll is no obstacle"
        );
        assert_eq!(say(&[set(0, 1, "a")], &[]).unwrap(), "pod demo-0-0 is being replaced");
        assert_eq!(say(&[set(2, 2, "b")], &[]).unwrap(), "pod demo-2-0 is being replaced");
        let granted = json!({"vltava.dev/evicting": "2026-01-01T00:00:00Z"});
        assert_eq!(say(&[], &[pod(2, granted.clone())]).unwrap(), "pod demo-2-0 is being evicted");
        assert_eq!(say(&[], &[pod(1, granted.clone())]), None);
        let later = at("2026-01-01T00:00:40Z");
        assert_eq!(disruption(&one, &[], &[pod(2, granted)], later), None, "the grant has run out");
    }
}
