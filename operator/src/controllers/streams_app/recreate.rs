//! Stops all workers before starting an edited application. Concurrent versions would assign
//! different topics and overwrite each other's commits. The same applies to a new image if the
//! application does not support a rolling upgrade.

use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use k8s_openapi::jiff::Timestamp;

use super::dereference::Live;
use crate::workload::config_hash_of;

/// How long to wait for a pod after its grace period. On a lost node it never terminates.
const MAX_OVERDUE_S: i64 = 30;

/// Whether the StatefulSet's template is of another version than `config_hash`.
pub(super) fn is_edited(live: &Live, config_hash: &str) -> bool {
    let template = live.set.as_ref().and_then(|set| set.spec.as_ref()?.template.metadata.as_ref());
    template.is_some_and(|template| has_other_hash(template, config_hash))
}

/// Returns whether all workers must stay stopped. A single worker is replaced by its StatefulSet,
/// and pods on lost nodes are ignored.
pub(super) fn must_stop_all(live: &Live, config_hash: &str, replicas: i32, now: Timestamp) -> bool {
    has_multiple_workers(live, replicas)
        && (is_edited(live, config_hash)
            || running_pods(live, now).any(|pod| has_other_hash(&pod.metadata, config_hash)))
}

/// Returns whether starting workers with `image` could run them next to those of another image.
pub(super) fn may_mix_images(live: &Live, image: &str, replicas: i32, now: Timestamp) -> bool {
    let pod = live.set.as_ref().and_then(|set| set.spec.as_ref()?.template.spec.as_ref());
    let current = pod.and_then(|pod| pod.containers.first()?.image.as_deref());
    // The pods' own images cannot be compared, because admission webhooks may rewrite them.
    let is_stopping = replicas > 0 && is_stopped(live) && running_pods(live, now).next().is_some();
    is_stopping
        || (has_multiple_workers(live, replicas)
            && current.is_some_and(|name| !is_same_image(name, image)))
}

/// Ignores the registry and an added digest. If a webhook rewrites them in the StatefulSet, an
/// exact comparison would keep the workers stopped indefinitely.
fn is_same_image(current: &str, desired: &str) -> bool {
    let current = current.rsplit('/').next().unwrap_or(current);
    let desired = desired.rsplit('/').next().unwrap_or(desired);
    current.strip_prefix(desired).is_some_and(|rest| rest.is_empty() || rest.starts_with('@'))
}

fn has_multiple_workers(live: &Live, replicas: i32) -> bool {
    replicas > 1 || live.pods.len() > 1 || is_stopped(live)
}

/// The pods whose workers may still run.
pub(super) fn running_pods(live: &Live, now: Timestamp) -> impl Iterator<Item = &Pod> {
    live.pods.iter().filter(move |pod| !is_overdue(&pod.metadata, now))
}

fn is_overdue(pod: &ObjectMeta, now: Timestamp) -> bool {
    let grace_end = pod.deletion_timestamp.as_ref();
    grace_end.is_some_and(|end| now.as_second() - end.0.as_second() > MAX_OVERDUE_S)
}

/// Returns whether the StatefulSet is scaled to zero.
pub(super) fn is_stopped(live: &Live) -> bool {
    live.set.as_ref().and_then(|set| set.spec.as_ref()?.replicas) == Some(0)
}

fn has_other_hash(metadata: &ObjectMeta, config_hash: &str) -> bool {
    config_hash_of(metadata).is_some_and(|hash| hash != config_hash)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn wait_for_pod_on_lost_node_times_out() {
        let metadata = json!({
            "annotations": {"vltava.dev/config-hash": "old"},
            "deletionTimestamp": "1970-01-01T00:01:00Z",
        });
        let pod = serde_json::from_value(json!({ "metadata": metadata })).unwrap();
        let live = Live { pods: vec![pod], ..Live::default() };
        let stops =
            |second| must_stop_all(&live, "new", 2, Timestamp::from_second(second).unwrap());
        assert_eq!([stops(30), stops(90), stops(91)], [true, true, false]);
    }

    #[test]
    fn new_image_starts_after_the_last_old_pod() {
        let mixes = |image: &str, replicas: i32, pods: usize| {
            let template = json!({"spec": {"containers": [{"name": "streams", "image": image}]}});
            let set = json!({"spec": {"replicas": replicas, "selector": {}, "template": template}});
            let set = Some(serde_json::from_value(set).unwrap());
            let live = Live { set, pods: vec![Pod::default(); pods], ..Live::default() };
            may_mix_images(&live, "new", 2, Timestamp::UNIX_EPOCH)
        };
        assert!(mixes("old", 2, 2) && mixes("new", 0, 1));
        assert!(!mixes("new", 0, 0) && !mixes("new", 2, 2));
        assert!(!mixes("mirror.example/new@sha256:0", 2, 2) && mixes("newer", 2, 2));
    }
}
