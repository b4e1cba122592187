//! Names of a Connect's objects. The REST address is public API.

use std::collections::BTreeMap;

use crate::kubernetes::labels::{CONNECT_KEY, Labels};
use crate::workload::REST_PORT;

/// Name of the volume in a pod, and of its template.
pub(crate) const VOLUME: &str = "data";

pub(crate) fn labels(connect: &str) -> Labels<'_> {
    Labels { owner_key: CONNECT_KEY, owner: connect, component: "connect" }
}

/// StatefulSet, ServiceAccount, PodDisruptionBudget, and the Service of the REST API.
pub(crate) fn common(connect: &str) -> String {
    format!("{connect}-connect")
}

pub(crate) fn pod(connect: &str, ordinal: i32) -> String {
    format!("{}-{ordinal}", common(connect))
}

pub(crate) fn volume(connect: &str, ordinal: i32) -> String {
    format!("{VOLUME}-{}", pod(connect, ordinal))
}

/// The pod that tries the plugins of Java workers.
pub(crate) fn plugin_trial(connect: &str) -> String {
    format!("{connect}-connect-plugins")
}

/// Headless Service that names the pods.
pub(crate) fn headless(connect: &str) -> String {
    format!("{connect}-connect-workers")
}

/// ConfigMap with `connect.properties`.
pub(crate) fn config_map(connect: &str) -> String {
    format!("{connect}-connect-config")
}

/// NetworkPolicy of workers that mount Secrets.
pub(crate) fn network_policy(connect: &str) -> String {
    format!("{connect}-connect-secrets")
}

/// Kafka's `group.id` of the workers.
pub(crate) fn group_id(connect: &str) -> String {
    format!("connect-{connect}")
}

/// Namespace-qualified URL of the REST API.
pub(crate) fn url(connect: &str, namespace: &str) -> String {
    format!("http://{}.{namespace}.svc:{REST_PORT}", common(connect))
}

/// Address of the REST API of one worker, as it advertises it.
pub(crate) fn worker_url(connect: &str, namespace: &str, pod: &str) -> String {
    format!("http://{pod}.{}.{namespace}.svc:{REST_PORT}", headless(connect))
}

/// Returns the defaults for this group's internal topics, with the broker's replication factor
/// (-1).
pub(crate) fn internal_topics(name: &str) -> BTreeMap<String, String> {
    let group = group_id(name);
    let mut config = BTreeMap::new();
    for (kind, suffix) in [("config", "configs"), ("offset", "offsets"), ("status", "status")] {
        config.insert(format!("{kind}.storage.topic"), format!("{group}-{suffix}"));
        config.insert(format!("{kind}.storage.replication.factor"), "-1".to_owned());
    }
    config
}
