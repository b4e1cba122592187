//! Kubernetes API helpers: server-side apply and error classification.

use std::collections::BTreeMap;
use std::fmt::Debug;

use crds::Reason;
use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use kube::api::{
    Api, ApiResource, DeleteParams, DynamicObject, ListParams, Patch, PatchParams, PostParams,
    Preconditions,
};
use kube::core::NamespaceResourceScope;
use kube::{Client, Resource, ResourceExt};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::json;

use crate::verdict::Verdict;

const LIST_LIMIT: u32 = 1000;
const PAGE: u32 = 500;

#[derive(Debug, thiserror::Error)]
#[error("failed to {doing}: {}", describe(source))]
pub(crate) struct ApiFailure {
    /// The failed operation, such as `apply StatefulSet demo-0`.
    pub(crate) doing: String,
    #[source]
    pub(crate) source: kube::Error,
}

impl ApiFailure {
    pub(crate) fn new(doing: impl Into<String>, source: kube::Error) -> Self {
        Self { doing: doing.into(), source }
    }

    /// Returns whether the API server rejected the request, so that retrying cannot help.
    pub(crate) fn is_refusal(&self) -> bool {
        matches!(&self.source, kube::Error::Api(status) if matches!(status.code, 400 | 403 | 422))
    }

    /// Returns whether the API server reported an invalid field.
    pub(crate) fn is_invalid(&self) -> bool {
        matches!(&self.source, kube::Error::Api(status) if status.code == 422)
    }

    /// Returns whether the API server responded.
    pub(crate) fn is_answer(&self) -> bool {
        matches!(&self.source, kube::Error::Api(_))
    }

    pub(crate) fn describe(&self) -> String {
        format!("failed to {}: {}", self.doing, describe(&self.source))
    }

    pub(crate) fn verdict(&self) -> Verdict {
        if self.is_refusal() {
            Verdict::stalled(Reason::ApiError, self.describe())
        } else {
            Verdict::working(Reason::ApiError, self.describe())
        }
    }
}

fn describe(error: &kube::Error) -> String {
    match error {
        kube::Error::Api(status) if !status.message.is_empty() => status.message.clone(),
        other => other.to_string(),
    }
}

pub(crate) trait Namespaced:
    Resource<DynamicType = (), Scope = NamespaceResourceScope> + Clone + Debug + DeserializeOwned
{
}
impl<K> Namespaced for K where
    K: Resource<DynamicType = (), Scope = NamespaceResourceScope>
        + Clone
        + Debug
        + DeserializeOwned
{
}

pub(crate) fn is_deleted<K: Resource>(object: &K) -> bool {
    object.meta().deletion_timestamp.is_some()
}

/// Creates or updates an object with server-side apply, preserving other managers' fields.
pub(crate) async fn apply<K>(client: &Client, manager: &str, object: &K) -> Result<K, ApiFailure>
where
    K: Namespaced + Serialize,
{
    let name = object.name_any();
    let namespace = object.namespace().unwrap_or_default();
    let params = PatchParams::apply(manager).force();
    let api = Api::<K>::namespaced(client.clone(), &namespace);
    let result = api.patch(&name, &params, &Patch::Apply(object)).await;
    result.map_err(|e| ApiFailure::new(format!("apply {} {name}", K::kind(&())), e))
}

/// Calls [`apply`] for each object in order, continuing after rejections. Returns the failures.
pub(crate) async fn apply_each<'a, K>(
    client: &Client,
    manager: &str,
    objects: &'a [K],
) -> Vec<(&'a K, ApiFailure)>
where
    K: Namespaced + Serialize,
{
    let mut failed = Vec::new();
    for object in objects {
        let Err(failure) = apply(client, manager, object).await else { continue };
        let is_answer = failure.is_answer();
        failed.push((object, failure));
        if !is_answer {
            // The remaining requests would time out too.
            break;
        }
    }
    failed
}

/// Like [`apply_each`], but returns only the first failure.
pub(crate) async fn apply_all<K>(
    client: &Client,
    manager: &str,
    objects: &[K],
) -> Result<(), ApiFailure>
where
    K: Namespaced + Serialize,
{
    let failed = apply_each(client, manager, objects).await;
    failed.into_iter().next().map_or(Ok(()), |(_, failure)| Err(failure))
}

pub(crate) async fn get<K: Namespaced>(
    client: &Client,
    namespace: &str,
    name: &str,
) -> Result<Option<K>, ApiFailure> {
    let api = Api::<K>::namespaced(client.clone(), namespace);
    let result = api.get_opt(name).await;
    result.map_err(|e| ApiFailure::new(format!("read {} {name}", K::kind(&())), e))
}

/// Like [`get`], but tolerates objects that fail to deserialize.
pub(crate) async fn get_any<K: Namespaced>(
    client: &Client,
    namespace: &str,
    name: &str,
) -> Result<Option<DynamicObject>, ApiFailure> {
    let result = any::<K>(client, namespace).get_opt(name).await;
    result.map_err(|e| ApiFailure::new(format!("read {} {name}", K::kind(&())), e))
}

/// Visits all live objects in a namespace, including those that fail to deserialize.
pub(crate) async fn each<K: Namespaced>(
    client: &Client,
    namespace: &str,
    mut see: impl FnMut(&DynamicObject),
) -> Result<(), ApiFailure> {
    let all = any::<K>(client, namespace);
    let mut page = ListParams::default().limit(PAGE);
    loop {
        let list = all.list(&page).await;
        let list = list.map_err(|e| ApiFailure::new(format!("list {}", K::plural(&())), e))?;
        list.items.iter().for_each(&mut see);
        match list.metadata.continue_.filter(|next| !next.is_empty()) {
            Some(next) => page = page.continue_token(&next),
            None => return Ok(()),
        }
    }
}

fn any<K: Namespaced>(client: &Client, namespace: &str) -> Api<DynamicObject> {
    Api::namespaced_with(client.clone(), namespace, &ApiResource::erase::<K>(&()))
}

/// Creates an object. Fails if it already exists.
pub(crate) async fn create<K>(client: &Client, manager: &str, object: &K) -> Result<K, ApiFailure>
where
    K: Namespaced + Serialize,
{
    let name = object.name_any();
    let api = Api::<K>::namespaced(client.clone(), &object.namespace().unwrap_or_default());
    let params = PostParams { field_manager: Some(manager.to_owned()), ..PostParams::default() };
    let result = api.create(&params, object).await;
    result.map_err(|e| ApiFailure::new(format!("create {} {name}", K::kind(&())), e))
}

/// Updates an object. Fails if it was changed, deleted or replaced since it was read.
pub(crate) async fn replace<K>(client: &Client, manager: &str, object: &K) -> Result<K, ApiFailure>
where
    K: Namespaced + Serialize,
{
    let name = object.name_any();
    let api = Api::<K>::namespaced(client.clone(), &object.namespace().unwrap_or_default());
    let params = PostParams { field_manager: Some(manager.to_owned()), ..PostParams::default() };
    let result = api.replace(&name, &params, object).await;
    result.map_err(|e| ApiFailure::new(format!("change {} {name}", K::kind(&())), e))
}

/// Deletes an object with a UID precondition. Succeeds if it is already gone.
pub(crate) async fn delete<K: Namespaced>(client: &Client, object: &K) -> Result<(), ApiFailure> {
    delete_if(client, object, this(object), DeleteParams::background()).await
}

/// Like [`delete`], but orphans dependents, as `kubectl delete --cascade=orphan` does.
pub(crate) async fn delete_without_dependents<K: Namespaced>(
    client: &Client,
    object: &K,
) -> Result<(), ApiFailure> {
    delete_if(client, object, this(object), DeleteParams::orphan()).await
}

/// Returns a precondition on the object's UID.
fn this<K: Namespaced>(object: &K) -> Preconditions {
    Preconditions { uid: object.uid(), resource_version: None }
}

/// [`delete`], unless the object has changed since it was read.
pub(crate) async fn delete_unchanged<K: Namespaced>(
    client: &Client,
    object: &K,
) -> Result<(), ApiFailure> {
    let unchanged = Preconditions { resource_version: object.resource_version(), ..this(object) };
    delete_if(client, object, unchanged, DeleteParams::background()).await
}

async fn delete_if<K: Namespaced>(
    client: &Client,
    object: &K,
    preconditions: Preconditions,
    params: DeleteParams,
) -> Result<(), ApiFailure> {
    let name = object.name_any();
    let api = Api::<K>::namespaced(client.clone(), &object.namespace().unwrap_or_default());
    let params = DeleteParams { preconditions: Some(preconditions), ..params };
    match api.delete(&name, &params).await {
        Ok(_) => Ok(()),
        Err(kube::Error::Api(e)) if e.code == 404 => Ok(()),
        Err(e) => Err(ApiFailure::new(format!("delete {} {name}", K::kind(&())), e)),
    }
}

pub(crate) async fn label<K: Namespaced>(
    client: &Client,
    object: &K,
    key: &str,
    value: &str,
) -> Result<(), ApiFailure> {
    set_metadata(client, object, "label", json!({"labels": {key: value}})).await
}

pub(crate) async fn annotate<K: Namespaced>(
    client: &Client,
    object: &K,
    key: &str,
    value: &str,
) -> Result<(), ApiFailure> {
    set_metadata(client, object, "annotate", json!({"annotations": {key: value}})).await
}

/// Patches keys of this exact ConfigMap and returns the result. `None` removes a key. Ignores a
/// deleted ConfigMap.
pub(crate) async fn set_data(
    client: &Client,
    config_map: &ConfigMap,
    changes: &BTreeMap<String, Option<String>>,
) -> Result<Option<ConfigMap>, ApiFailure> {
    if changes.is_empty() {
        return Ok(Some(config_map.clone()));
    }
    let name = config_map.name_any();
    let namespace = config_map.namespace().unwrap_or_default();
    let api = Api::<ConfigMap>::namespaced(client.clone(), &namespace);
    let patch = json!({"metadata": {"uid": config_map.uid()}, "data": changes});
    match api.patch(&name, &PatchParams::default(), &Patch::Merge(&patch)).await {
        Ok(changed) => Ok(Some(changed)),
        Err(kube::Error::Api(e)) if e.code == 404 => Ok(None),
        Err(e) => Err(ApiFailure::new(format!("change ConfigMap {name}"), e)),
    }
}

/// Sets an object's sole owner, for garbage collection.
pub(crate) async fn own<K: Namespaced>(
    client: &Client,
    object: &K,
    owner: &OwnerReference,
) -> Result<(), ApiFailure> {
    set_metadata(client, object, "own", json!({"ownerReferences": [owner]})).await
}

async fn set_metadata<K: Namespaced>(
    client: &Client,
    object: &K,
    doing: &str,
    metadata: serde_json::Value,
) -> Result<(), ApiFailure> {
    merge(client, object, doing, json!({"metadata": metadata})).await
}

/// Applies a merge patch, in which null removes a field. Ignores a deleted object.
pub(crate) async fn merge<K: Namespaced>(
    client: &Client,
    object: &K,
    doing: &str,
    patch: serde_json::Value,
) -> Result<(), ApiFailure> {
    let name = object.name_any();
    let api = Api::<K>::namespaced(client.clone(), &object.namespace().unwrap_or_default());
    match api.patch(&name, &PatchParams::default(), &Patch::Merge(&patch)).await {
        Ok(_) => Ok(()),
        Err(kube::Error::Api(e)) if e.code == 404 => Ok(()),
        Err(e) => Err(ApiFailure::new(format!("{doing} {} {name}", K::kind(&())), e)),
    }
}

pub(crate) async fn list<K: Namespaced>(
    client: &Client,
    namespace: &str,
    labels: &str,
) -> Result<Vec<K>, ApiFailure> {
    let api = Api::<K>::namespaced(client.clone(), namespace);
    let params = ListParams::default().labels(labels).limit(LIST_LIMIT);
    let result = api.list(&params).await;
    result
        .map(|l| l.items)
        .map_err(|e| ApiFailure::new(format!("list {} with {labels}", K::kind(&())), e))
}

/// Writes an object's status using server-side apply with a dedicated field manager.
pub(crate) async fn apply_status<K, S>(
    client: &Client,
    manager: &str,
    object: &K,
    status: &S,
) -> Result<(), ApiFailure>
where
    K: Namespaced,
    S: Serialize,
{
    let namespace = object.namespace().unwrap_or_default();
    apply_status_by_name::<K, S>(client, manager, &namespace, &object.name_any(), status).await
}

/// Like [`apply_status`], for an object that may fail to deserialize.
pub(crate) async fn apply_status_by_name<K, S>(
    client: &Client,
    manager: &str,
    namespace: &str,
    name: &str,
    status: &S,
) -> Result<(), ApiFailure>
where
    K: Namespaced,
    S: Serialize,
{
    // Use a dynamic object, since the response may fail to deserialize.
    let api = any::<K>(client, namespace);
    let patch = json!({
        "apiVersion": K::api_version(&()),
        "kind": K::kind(&()),
        "metadata": {"name": name},
        "status": status,
    });
    let params = PatchParams::apply(&format!("{manager}-status")).force();
    match api.patch_status(name, &params, &Patch::Apply(&patch)).await {
        Ok(_) => Ok(()),
        // The object was deleted concurrently.
        Err(kube::Error::Api(e)) if e.code == 404 => Ok(()),
        Err(e) => Err(ApiFailure::new(format!("write the status of {} {name}", K::kind(&())), e)),
    }
}
