//! The finalizer for objects that need cleanup outside Kubernetes.

use kube::api::{Api, Patch, PatchParams};
use kube::{Client, Resource, ResourceExt};
use serde_json::json;

use crate::kubernetes::api::{ApiFailure, Namespaced};

/// Name of the finalizer, on Topics with `deletionPolicy: delete`, and on Connectors whose
/// connector has no mark.
pub(crate) const NAME: &str = "vltava.dev/cleanup";

pub(crate) fn has<K: Resource>(object: &K) -> bool {
    object.finalizers().iter().any(|f| f == NAME)
}

/// Adds or removes the finalizer to match `wanted`. Returns whether it changed.
pub(crate) async fn set<K: Namespaced>(
    client: &Client,
    object: &K,
    wanted: bool,
) -> Result<bool, ApiFailure> {
    if has(object) == wanted {
        return Ok(false);
    }
    let mut finalizers: Vec<&str> =
        object.finalizers().iter().map(String::as_str).filter(|f| *f != NAME).collect();
    if wanted {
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
        Err(kube::Error::Api(e)) if e.code == 404 && !wanted => Ok(true),
        Err(e) => {
            Err(ApiFailure::new(format!("change the finalizers of {} {name}", K::kind(&())), e))
        }
    }
}
