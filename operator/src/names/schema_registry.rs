//! Names of a SchemaRegistry's objects. The REST address is public API.

use crds::schema_registry::{PORT, service_name};

use crate::kubernetes::labels::{Labels, SCHEMA_REGISTRY_KEY};

pub(crate) fn labels(registry: &str) -> Labels<'_> {
    Labels { owner_key: SCHEMA_REGISTRY_KEY, owner: registry, component: "registry" }
}

/// StatefulSet, ServiceAccount, PodDisruptionBudget, and the Service of the REST API.
pub(crate) fn common(registry: &str) -> String {
    service_name(registry)
}

pub(crate) fn pod(registry: &str, ordinal: i32) -> String {
    format!("{}-{ordinal}", common(registry))
}

/// Headless Service that names the pods.
pub(crate) fn headless(registry: &str) -> String {
    format!("{}-instances", common(registry))
}

/// Namespace-qualified URL of the REST API.
pub(crate) fn url(registry: &str, namespace: &str) -> String {
    format!("http://{}.{namespace}.svc:{PORT}", common(registry))
}

/// Address of the REST API of one instance, as it advertises it.
pub(crate) fn instance_url(registry: &str, namespace: &str, pod: &str) -> String {
    format!("http://{pod}.{}.{namespace}.svc:{PORT}", headless(registry))
}
