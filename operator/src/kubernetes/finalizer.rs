//! The finalizer for objects that need cleanup outside Kubernetes.

use kube::api::{Api, Patch, PatchParams};
use kube::{Client, Resource, ResourceExt};
use serde_json::json;

use crate::kubernetes::api::{KubeError, Namespaced};

/// Name of the finalizer, on Topics and Backups with `deletionPolicy: delete`, on unfinished
/// Restores, and on Connectors whose connector has no mark.
pub(crate) const NAME: &str = "vltava.dev/cleanup";

pub(crate) fn has<K: Resource>(object: &K) -> bool {
    object.finalizers().iter().any(|f| f == NAME)
}

/// Adds or removes the finalizer to match `desired`. Returns whether it changed.
pub(crate) async fn set<K: Namespaced>(
    client: &Client,
    object: &K,
    desired: bool,
) -> Result<bool, KubeError> {
    if has(object) == desired {
        return Ok(false);
    }
    let mut finalizers: Vec<&str> =
        object.finalizers().iter().map(String::as_str).filter(|f| *f != NAME).collect();
    if desired {
        finalizers.push(NAME);
    }
    // The resource version guards against concurrent changes to the list.
    let patch = json!({"metadata": {
        "finalizers": finalizers,
        "resourceVersion": object.resource_version(),
    }});
    let name = object.name_any();
    let api = Api::<K>::namespaced(client.clone(), &object.namespace().unwrap_or_default());
    match api.patch(&name, &PatchParams::default(), &Patch::Merge(&patch)).await {
        Ok(_) => Ok(true),
        Err(kube::Error::Api(e)) if e.code == 404 && !desired => Ok(true),
        Err(e) => {
            Err(KubeError::new(format!("change the finalizers of {} {name}", K::kind(&())), e))
        }
    }
}
