//! Kubernetes API helpers: server-side apply and error classification.

mod error;

use std::collections::BTreeMap;
use std::fmt::Debug;

use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::api::{
    Api, ApiResource, DeleteParams, DynamicObject, ListParams, Patch, PatchParams, PostParams,
    Preconditions,
};
use kube::core::NamespaceResourceScope;
use kube::{Client, Resource, ResourceExt};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::json;

pub(crate) use self::error::KubeError;
use crate::kubernetes::inherit;
use crate::kubernetes::ownership::Owner;

const LIST_LIMIT: u32 = 1000;
const PAGE_SIZE: u32 = 500;
/// A ConfigMap holds up to 1 MiB, and several times that as JSON.
const CONFIG_MAP_PAGE_SIZE: u32 = 4;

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
/// Fails with a conflict if the existing object belongs to someone else.
pub(crate) async fn apply<K>(client: &Client, manager: &str, object: &K) -> Result<K, KubeError>
where
    K: Namespaced + Serialize,
{
    apply_as(client, manager, &(), object.clone()).await
}

/// [`apply`] for a kind that may be known only at run time.
pub(crate) async fn apply_as<K>(
    client: &Client,
    manager: &str,
    kind: &K::DynamicType,
    mut object: K,
) -> Result<K, KubeError>
where
    K: Resource + Debug + Serialize + DeserializeOwned,
{
    let name = object.name_any();
    let namespace = object.namespace().unwrap_or_default();
    let resource = ApiResource::erase::<K>(kind);
    inherit::stamp(object.meta_mut());
    // Without force, the apply cannot overwrite an object that was created after the check.
    let mut params = PatchParams::apply(manager);
    if let Some(live) = metadata_of(client, &resource, &namespace, &name).await? {
        Owner::of(object.meta()).check_metadata(&resource.kind, &live)?;
        object.meta_mut().uid = object.uid().or(live.uid);
        params = params.force();
    }
    let to_error = |error| KubeError::new(format!("apply {} {name}", resource.kind), error);
    let request = kube::core::Request::new(K::url_path(kind, Some(&namespace)));
    let request = request.patch(&name, &params, &Patch::Apply(&object));
    client
        .request(request.map_err(|e| to_error(kube::Error::BuildRequest(e)))?)
        .await
        .map_err(to_error)
}

/// Calls [`apply`] for each object in order, continuing after rejections. Returns the failures.
pub(crate) async fn apply_each<'a, K>(
    client: &Client,
    manager: &str,
    objects: &'a [K],
) -> Vec<(&'a K, KubeError)>
where
    K: Namespaced + Serialize,
{
    let mut failed = Vec::new();
    for object in objects {
        let Err(failure) = apply(client, manager, object).await else { continue };
        let is_response = failure.is_response();
        failed.push((object, failure));
        if !is_response {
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
) -> Result<(), KubeError>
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
) -> Result<Option<K>, KubeError> {
    let api = Api::<K>::namespaced(client.clone(), namespace);
    let result = api.get_opt(name).await;
    result.map_err(|e| KubeError::new(format!("read {} {name}", K::kind(&())), e))
}

/// Like [`get`], but fails with a conflict if the object belongs to someone else.
pub(crate) async fn get_owned<K: Namespaced>(
    client: &Client,
    owner: &Owner,
    namespace: &str,
    name: &str,
) -> Result<Option<K>, KubeError> {
    let found = get(client, namespace, name).await?;
    found.iter().try_for_each(|object| owner.check(object))?;
    Ok(found)
}

/// Like [`get`], but reads only the metadata.
pub(crate) async fn metadata<K: Namespaced>(
    client: &Client,
    namespace: &str,
    name: &str,
) -> Result<Option<ObjectMeta>, KubeError> {
    metadata_of(client, &ApiResource::erase::<K>(&()), namespace, name).await
}

async fn metadata_of(
    client: &Client,
    resource: &ApiResource,
    namespace: &str,
    name: &str,
) -> Result<Option<ObjectMeta>, KubeError> {
    let api = Api::<DynamicObject>::namespaced_with(client.clone(), namespace, resource);
    match api.get_metadata(name).await {
        Ok(found) => Ok(Some(found.metadata)),
        Err(kube::Error::Api(e)) if e.code == 404 => Ok(None),
        Err(e) => Err(KubeError::new(format!("read {} {name}", resource.kind), e)),
    }
}

/// Like [`get`], but tolerates objects that fail to deserialize.
pub(crate) async fn get_dynamic<K: Namespaced>(
    client: &Client,
    namespace: &str,
    name: &str,
) -> Result<Option<DynamicObject>, KubeError> {
    let result = dynamic_api::<K>(client, namespace).get_opt(name).await;
    result.map_err(|e| KubeError::new(format!("read {} {name}", K::kind(&())), e))
}

/// Visits all live objects in a namespace, including those that fail to deserialize.
pub(crate) async fn for_each<K: Namespaced>(
    client: &Client,
    namespace: &str,
    visit: impl FnMut(&DynamicObject),
) -> Result<(), KubeError> {
    visit_pages::<K>(client, namespace, ListParams::default().limit(PAGE_SIZE), visit).await
}

/// Visits the ConfigMaps that have `labels`, with only a few of them in memory at a time.
pub(crate) async fn for_each_config_map(
    client: &Client,
    namespace: &str,
    labels: &str,
    visit: impl FnMut(&DynamicObject),
) -> Result<(), KubeError> {
    let page = ListParams::default().labels(labels).limit(CONFIG_MAP_PAGE_SIZE);
    visit_pages::<ConfigMap>(client, namespace, page, visit).await
}

async fn visit_pages<K: Namespaced>(
    client: &Client,
    namespace: &str,
    mut page: ListParams,
    mut visit: impl FnMut(&DynamicObject),
) -> Result<(), KubeError> {
    let all = dynamic_api::<K>(client, namespace);
    loop {
        let list = all.list(&page).await;
        let list = list.map_err(|e| KubeError::new(format!("list {}", K::plural(&())), e))?;
        list.items.iter().for_each(&mut visit);
        match list.metadata.continue_.filter(|next| !next.is_empty()) {
            Some(next) => page = page.continue_token(&next),
            None => return Ok(()),
        }
    }
}

fn dynamic_api<K: Namespaced>(client: &Client, namespace: &str) -> Api<DynamicObject> {
    Api::namespaced_with(client.clone(), namespace, &ApiResource::erase::<K>(&()))
}

/// Creates an object. Fails if it already exists.
pub(crate) async fn create<K>(client: &Client, manager: &str, object: &K) -> Result<K, KubeError>
where
    K: Namespaced + Serialize,
{
    let name = object.name_any();
    let api = Api::<K>::namespaced(client.clone(), &object.namespace().unwrap_or_default());
    let params = PostParams { field_manager: Some(manager.to_owned()), ..PostParams::default() };
    let result = api.create(&params, &stamped(object)).await;
    result.map_err(|e| KubeError::new(format!("create {} {name}", K::kind(&())), e))
}

/// Updates an object. Fails if it was changed, deleted or replaced since it was read.
pub(crate) async fn replace<K>(client: &Client, manager: &str, object: &K) -> Result<K, KubeError>
where
    K: Namespaced + Serialize,
{
    let name = object.name_any();
    let api = Api::<K>::namespaced(client.clone(), &object.namespace().unwrap_or_default());
    let params = PostParams { field_manager: Some(manager.to_owned()), ..PostParams::default() };
    let result = api.replace(&name, &params, &stamped(object)).await;
    result.map_err(|e| KubeError::new(format!("change {} {name}", K::kind(&())), e))
}

fn stamped<K: Namespaced>(object: &K) -> K {
    let mut object = object.clone();
    inherit::stamp(object.meta_mut());
    object
}

/// Deletes an object with a UID precondition. Succeeds if it is already gone.
pub(crate) async fn delete<K: Namespaced>(client: &Client, object: &K) -> Result<(), KubeError> {
    delete_if(client, object, uid_precondition(object), DeleteParams::background()).await
}

/// Like [`delete`], but orphans dependents, as `kubectl delete --cascade=orphan` does.
pub(crate) async fn delete_orphaning<K: Namespaced>(
    client: &Client,
    object: &K,
) -> Result<(), KubeError> {
    delete_if(client, object, uid_precondition(object), DeleteParams::orphan()).await
}

/// Returns a precondition on the object's UID.
fn uid_precondition<K: Namespaced>(object: &K) -> Preconditions {
    Preconditions { uid: object.uid(), resource_version: None }
}

/// [`delete`], unless the object has changed since it was read.
pub(crate) async fn delete_unchanged<K: Namespaced>(
    client: &Client,
    object: &K,
) -> Result<(), KubeError> {
    let unchanged =
        Preconditions { resource_version: object.resource_version(), ..uid_precondition(object) };
    delete_if(client, object, unchanged, DeleteParams::background()).await
}

async fn delete_if<K: Namespaced>(
    client: &Client,
    object: &K,
    preconditions: Preconditions,
    params: DeleteParams,
) -> Result<(), KubeError> {
    let name = object.name_any();
    let api = Api::<K>::namespaced(client.clone(), &object.namespace().unwrap_or_default());
    let params = DeleteParams { preconditions: Some(preconditions), ..params };
    match api.delete(&name, &params).await {
        Ok(_) => Ok(()),
        Err(kube::Error::Api(e)) if e.code == 404 => Ok(()),
        Err(e) => Err(KubeError::new(format!("delete {} {name}", K::kind(&())), e)),
    }
}

pub(crate) async fn label<K: Namespaced>(
    client: &Client,
    object: &K,
    key: &str,
    value: &str,
) -> Result<(), KubeError> {
    set_metadata(client, object, "label", json!({"labels": {key: value}})).await
}

pub(crate) async fn annotate<K: Namespaced>(
    client: &Client,
    object: &K,
    key: &str,
    value: &str,
) -> Result<(), KubeError> {
    set_metadata(client, object, "annotate", json!({"annotations": {key: value}})).await
}

/// Patches keys of this exact ConfigMap and returns the result. `None` removes a key. Ignores a
/// deleted ConfigMap.
pub(crate) async fn set_data(
    client: &Client,
    config_map: &ConfigMap,
    changes: &BTreeMap<String, Option<String>>,
) -> Result<Option<ConfigMap>, KubeError> {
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
        Err(e) => Err(KubeError::new(format!("change ConfigMap {name}"), e)),
    }
}

/// Adds or updates the owner reference of an object that is not about to be applied.
pub(crate) async fn adopt<K: Namespaced>(
    client: &Client,
    object: &K,
    owner: &Owner,
) -> Result<(), KubeError> {
    owner.check(object)?;
    let owners = owner.adopt(object.meta()).owner_references;
    if owners == object.meta().owner_references {
        return Ok(());
    }
    set_metadata(client, object, "adopt", json!({"uid": object.uid(), "ownerReferences": owners}))
        .await
}

async fn set_metadata<K: Namespaced>(
    client: &Client,
    object: &K,
    operation: &str,
    metadata: serde_json::Value,
) -> Result<(), KubeError> {
    merge_patch(client, object, operation, json!({"metadata": metadata})).await
}

/// Applies a merge patch, in which null removes a field. Ignores a deleted object.
pub(crate) async fn merge_patch<K: Namespaced>(
    client: &Client,
    object: &K,
    operation: &str,
    patch: serde_json::Value,
) -> Result<(), KubeError> {
    let name = object.name_any();
    let api = Api::<K>::namespaced(client.clone(), &object.namespace().unwrap_or_default());
    match api.patch(&name, &PatchParams::default(), &Patch::Merge(&patch)).await {
        Ok(_) => Ok(()),
        Err(kube::Error::Api(e)) if e.code == 404 => Ok(()),
        Err(e) => Err(KubeError::new(format!("{operation} {} {name}", K::kind(&())), e)),
    }
}

pub(crate) async fn list<K: Namespaced>(
    client: &Client,
    namespace: &str,
    labels: &str,
) -> Result<Vec<K>, KubeError> {
    let api = Api::<K>::namespaced(client.clone(), namespace);
    let params = ListParams::default().labels(labels).limit(LIST_LIMIT);
    let result = api.list(&params).await;
    result
        .map(|l| l.items)
        .map_err(|e| KubeError::new(format!("list {} with {labels}", K::kind(&())), e))
}

/// Writes an object's status using server-side apply with a dedicated field manager.
pub(crate) async fn apply_status<K, S>(
    client: &Client,
    manager: &str,
    object: &K,
    status: &S,
) -> Result<(), KubeError>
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
) -> Result<(), KubeError>
where
    K: Namespaced,
    S: Serialize,
{
    // Use a dynamic object, since the response may fail to deserialize.
    let api = dynamic_api::<K>(client, namespace);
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
        Err(e) => Err(KubeError::new(format!("write the status of {} {name}", K::kind(&())), e)),
    }
}
