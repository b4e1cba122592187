//! Copies a cluster's resources for its console, without secrets.

use crds::SchemaRegistry;
use crds::connect::resource::Connect;
use crds::connector::resource::Connector;
use crds::streams_app::resource::StreamsApp;
use crds::user::resource::User;
use kube::ResourceExt as _;
use kube::api::DynamicObject;
use serde_json::{Value, json};

use crate::controllers::cluster::gateway::{Documents, document};
use crate::kubernetes::redact::Redactor;
use crate::kubernetes::{KubeError, api};
use crate::names;
use crate::reconciler::Context;

/// Annotation with the address of a resource's HTTP API.
const URL: &str = "vltava.dev/url";
/// Annotation with the address of an app's query port. Its [`URL`] is a worker's admin port.
const QUERY_URL: &str = "vltava.dev/query-url";
/// Maximum workers of an app that the console queries.
const MAX_WORKERS: i32 = 64;
/// The spec fields that this module and the console read. Others can contain secrets under any key,
/// or exceed the limits of the console's YAML parser.
const SPEC_FIELDS: [&str; 7] =
    ["clusterRef", "connectRef", "connectorName", "topicName", "applicationId", "replicas", "acls"];

/// Reads the resources in the cluster's namespace, most important first.
pub(super) async fn collect(
    ctx: &Context,
    cluster: &str,
    namespace: &str,
    is_https: bool,
) -> Result<Documents, KubeError> {
    let mut all = Vec::new();
    list::<Connect>(ctx, namespace, &mut all).await?;
    match list::<SchemaRegistry>(ctx, namespace, &mut all).await {
        // The operator runs without this CRD.
        Err(failure) if matches!(failure.code(), Some(403 | 404)) => {}
        result => result?,
    }
    list::<StreamsApp>(ctx, namespace, &mut all).await?;
    list::<Connector>(ctx, namespace, &mut all).await?;
    list::<User>(ctx, namespace, &mut all).await?;
    let mut topics = ctx.topics.store.state();
    topics.retain(|topic| topic.namespace().as_deref() == Some(namespace));
    topics.sort_by_cached_key(|topic| topic.name_any());
    let topics = topics.iter().flat_map(|topic| &topic.0);
    all.extend(topics.map(|topic| {
        manifest("Topic", &topic.name_any(), &json!({"spec": topic.spec, "status": topic.status}))
    }));

    let mut resources = Documents::default();
    let mut connects = Vec::new();
    for manifest in all {
        let spec = &manifest["spec"];
        let reference = &spec["clusterRef"];
        let is_direct = reference["name"] == cluster
            && reference["namespace"].as_str().is_none_or(|it| it == namespace);
        if !is_direct && !connects.contains(&spec["connectRef"]["name"]) {
            continue;
        }
        if manifest["kind"] == "Connect" {
            connects.push(manifest["metadata"]["name"].clone());
        }
        resources.push(&documents(manifest, namespace, is_https));
    }
    Ok(resources)
}

async fn list<K: api::Namespaced>(
    ctx: &Context,
    namespace: &str,
    all: &mut Vec<Value>,
) -> Result<(), KubeError> {
    let add = |object: &DynamicObject| {
        all.push(manifest(&K::kind(&()), &object.name_any(), &object.data));
    };
    api::for_each::<K>(&ctx.client, namespace, add).await
}

/// Returns the parts of an object that the console needs. They change rarely, and exclude
/// annotations, with which a resource's author could redirect the passwords of the console's users.
fn manifest(kind: &str, name: &str, object: &Value) -> Value {
    let mut spec = object["spec"].clone();
    let mut redactor = Redactor::default();
    redactor.object(&mut spec);
    if let Some(fields) = spec.as_object_mut() {
        if let Some(workers) = fields.get("workers").cloned() {
            fields.insert("clusterRef".to_owned(), workers["clusterRef"].clone());
        }
        fields.retain(|key, _| SPEC_FIELDS.contains(&key.as_str()));
    }
    if object["spec"]["runtime"] == "external" {
        // The console cannot ask such an app for its topology.
        spec["runtime"] = json!("external");
        spec["access"] = json!({"writes": object["spec"]["access"]["writes"]});
    }
    let mut manifest = json!({"apiVersion": crds::API_VERSION, "kind": kind, "metadata": {"name": name}, "spec": spec});
    let mut conditions = object["status"]["conditions"].as_array().into_iter().flatten();
    if let Some(stalled) = conditions.find(|it| it["type"] == "Stalled" && it["status"] == "True") {
        let message = redactor.text(stalled["message"].as_str().unwrap_or_default());
        manifest["status"] =
            json!({"conditions": [{"type": "Stalled", "status": "True", "message": message}]});
    }
    manifest
}

/// Adds a resource's addresses and formats it as YAML documents.
fn documents(mut manifest: Value, namespace: &str, is_https: bool) -> String {
    let name = manifest["metadata"]["name"].as_str().unwrap_or_default();
    let secure = |url: String| if is_https { url.replacen("http:", "https:", 1) } else { url };
    let mut workers = Vec::new();
    let annotations = match manifest["kind"].as_str() {
        Some("Connect") => json!({URL: secure(names::connect::url(name, namespace))}),
        Some("SchemaRegistry") => {
            json!({URL: secure(names::schema_registry::url(name, namespace))})
        }
        Some("StreamsApp") if manifest["spec"]["runtime"] != "external" => {
            let admin = |ordinal| names::streams_app::admin_url(name, ordinal, namespace);
            let replicas = manifest["spec"]["replicas"].as_i64().unwrap_or(1);
            // The console treats addresses with the same name as the workers of one app.
            for ordinal in (1..MAX_WORKERS).take_while(|it| i64::from(*it) < replicas) {
                let metadata = json!({"name": name, "annotations": {URL: admin(ordinal)}});
                workers.push(json!({"kind": "StreamsApp", "metadata": metadata}));
            }
            json!({URL: admin(0), QUERY_URL: secure(names::streams_app::query_url(name, namespace))})
        }
        _ => json!({}),
    };
    manifest["metadata"]["annotations"] = annotations;
    [manifest].iter().chain(&workers).map(document).collect()
}
