//! A fake API server that stores objects by path, accepts patches and records requests.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use axum::Router;
use axum::body::Bytes;
use axum::extract::{Query, State};
use axum::http::{Method, StatusCode, Uri};
use axum::response::{IntoResponse as _, Response};
use crds::connector::details::ConnectorDetails;
use serde_json::{Value, json};

use crate::config::OperatorConfig;
use crate::metrics::Metrics;
use crate::reconciler::Context;

mod delete;
mod immutable;
mod rbac;
mod worker;

pub(crate) use self::worker::{FakeWorker, REJECTED};

type Objects = BTreeMap<String, Value>;

#[derive(Clone, Debug, Default)]
pub(crate) struct FakeApi {
    objects: Arc<Mutex<Objects>>,
    writes: Arc<Mutex<Vec<String>>>,
    /// Whether creating objects is rejected.
    terminating: Arc<AtomicBool>,
    lists: Arc<Mutex<Vec<String>>>,
    /// Paths of objects that are removed after being read.
    expiring: Arc<Mutex<Vec<String>>>,
    /// Paths for which creates and updates are rejected.
    rejected: Arc<Mutex<Vec<String>>>,
    /// Notes of Events.
    notes: Arc<Mutex<Vec<String>>>,
    /// The error with which admission control rejects pods.
    pod_rejection: Arc<Mutex<Option<&'static str>>>,
}

impl FakeApi {
    pub(crate) async fn start() -> (Self, Context) {
        let api = Self::default();
        let listener = tokio::net::TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let address = listener.local_addr().unwrap();
        let router = Router::new().fallback(handle).with_state(api.clone());
        tokio::spawn(async move { axum::serve(listener, router).await });
        let config = kube::Config::new(format!("http://{address}").parse().unwrap());
        let client = kube::Client::try_from(config).unwrap();
        let (topics, _) = crate::reconciler::topics::cache::TopicCache::with_writer();
        let operator = OperatorConfig {
            image: "vltava:1".into(),
            identity: "test".into(),
            leader_election: false,
            ..OperatorConfig::from_env()
        };
        let context = Context::new(client, operator, Arc::new(Metrics::new()), topics).unwrap();
        (api, context)
    }

    pub(crate) fn put(&self, path: &str, object: Value) {
        self.objects.lock().unwrap().insert(path.to_owned(), object);
    }

    pub(crate) fn get(&self, path: &str) -> Option<Value> {
        self.objects.lock().unwrap().get(path).cloned()
    }

    pub(crate) fn remove(&self, path: &str) {
        self.objects.lock().unwrap().remove(path);
    }

    /// Returns all objects by path.
    pub(crate) fn objects(&self) -> Objects {
        self.objects.lock().unwrap().clone()
    }

    pub(crate) fn reject_pods(&self, message: Option<&'static str>) {
        *self.pod_rejection.lock().unwrap() = message;
    }

    /// Removes an object immediately after it is listed.
    pub(crate) fn remove_once_seen(&self, path: &str) {
        self.expiring.lock().unwrap().push(path.to_owned());
    }

    /// Starts rejecting new objects, like a terminating namespace.
    pub(crate) fn terminate(&self) {
        self.terminating.store(true, Ordering::Relaxed);
    }

    /// Rejects creates and updates of exactly these paths, like an exhausted quota. For nodes,
    /// NetworkPolicies and schema registry lists, rejects reads. TLSRoutes are reported as unknown.
    /// Lists of ConfigMaps fail as if their continue token had expired.
    pub(crate) fn reject(&self, paths: &[String]) {
        *self.rejected.lock().unwrap() = paths.to_vec();
    }

    /// Returns the paths listed since the last call.
    pub(crate) fn lists(&self) -> Vec<String> {
        std::mem::take(&mut *self.lists.lock().unwrap())
    }

    /// Paths that were written since the last call, in order, without Events.
    pub(crate) fn writes(&self) -> Vec<String> {
        std::mem::take(&mut *self.writes.lock().unwrap())
    }

    /// Notes of the Events that were published since the last call, in order.
    pub(crate) fn notes(&self) -> Vec<String> {
        std::mem::take(&mut *self.notes.lock().unwrap())
    }
}

async fn handle(State(api): State<FakeApi>, method: Method, uri: Uri, body: Bytes) -> Response {
    assert!(rbac::is_granted(&method, &uri), "the chart does not grant {method} {uri}");
    let path = uri.path().to_owned();
    let json = |value: Value| axum::Json(value).into_response();
    let is_rejected = |path: &String| api.rejected.lock().unwrap().contains(path);
    if method == Method::GET {
        let may_be_forbidden = path.starts_with("/api/v1/nodes/")
            || path.ends_with("/schemaregistries")
            || path.contains("/networkpolicies/");
        if may_be_forbidden && is_rejected(&path) {
            return (StatusCode::FORBIDDEN, axum::Json(forbidden())).into_response();
        }
        if path.ends_with("/configmaps") && is_rejected(&path) {
            return (StatusCode::GONE, axum::Json(expired())).into_response();
        }
        return match api.get(&path) {
            Some(object) => json(object),
            None if uri.query().is_some_and(|q| !q.contains("watch=")) => {
                api.lists.lock().unwrap().push(path.clone());
                let found = list(&api, &uri);
                let is_listed = |gone: &mut String| gone.starts_with(&format!("{path}/"));
                for gone in api.expiring.lock().unwrap().extract_if(.., is_listed) {
                    api.remove(&gone);
                }
                json(found)
            }
            None => (StatusCode::NOT_FOUND, axum::Json(not_found())).into_response(),
        };
    }
    let sent: Value = serde_json::from_slice(&body).unwrap_or_default();
    rbac::check_owner_references(&sent);
    if path.contains("/events") {
        let note = sent["note"].as_str().unwrap_or_default().to_owned();
        api.notes.lock().unwrap().push(note);
        return json(sent);
    }
    if path.ends_with("/pods")
        && let Some(message) = *api.pod_rejection.lock().unwrap()
    {
        let mut status = forbidden();
        status["message"] = json!(message);
        return (StatusCode::FORBIDDEN, axum::Json(status)).into_response();
    }
    if uri.query().is_some_and(|query| query.contains("dryRun")) {
        return json(sent);
    }
    if method == Method::DELETE {
        return delete::delete(&api, &path, &sent);
    }
    let path = match method {
        Method::POST => format!("{path}/{}", sent["metadata"]["name"].as_str().unwrap_or_default()),
        _ => path,
    };
    let existing = api.get(&path);
    if existing.is_none() && api.terminating.load(Ordering::Relaxed) {
        return (StatusCode::FORBIDDEN, axum::Json(forbidden())).into_response();
    }
    if path.starts_with("/apis/gateway.networking.k8s.io/") && is_rejected(&path) {
        return (StatusCode::NOT_FOUND, axum::Json(not_found())).into_response();
    }
    if is_rejected(&path) {
        return (StatusCode::FORBIDDEN, axum::Json(exceeded())).into_response();
    }
    if immutable::is_changed(&path, existing.as_ref(), &sent) {
        return (StatusCode::UNPROCESSABLE_ENTITY, axum::Json(invalid())).into_response();
    }
    // A replace carries the resource version that was read.
    let version = |object: &Value| object.pointer("/metadata/resourceVersion").cloned();
    let is_stale = method == Method::PUT && existing.as_ref().and_then(version) != version(&sent);
    // An apply with a UID does not create the object either.
    let is_gone = api.get(path.strip_suffix("/status").unwrap_or(&path)).is_none();
    let is_stale = is_stale || (is_gone && sent["metadata"].get("uid").is_some());
    if is_stale || (method == Method::POST && existing.is_some()) {
        return (StatusCode::CONFLICT, axum::Json(conflict())).into_response();
    }
    api.writes.lock().unwrap().push(path.clone());
    let (key, status) = match path.strip_suffix("/status") {
        Some(key) => (key.to_owned(), sent.get("status").cloned()),
        None => (path, None),
    };
    let mut objects = api.objects.lock().unwrap();
    let object = objects.entry(key).or_insert_with(|| sent.clone());
    match status {
        Some(status) if sent.get("kind").is_none() => merge(object, &json!({"status": status})),
        Some(mut status) => {
            // An apply leaves the fields that a merge patch has written.
            if sent["kind"] == "Connector" {
                let details = serde_json::from_value::<ConnectorDetails>(object["status"].take());
                merge(&mut status, &json!(details.unwrap_or_default()));
            }
            object["status"] = status;
        }
        None if method == Method::PUT => *object = sent,
        None => merge(object, &sent),
    }
    if matches!(method, Method::POST | Method::PUT) {
        object["metadata"]["resourceVersion"] = json!(fastrand::u64(..).to_string());
    }
    json(object.clone())
}

fn merge(object: &mut Value, sent: &Value) {
    match (object, sent) {
        (Value::Object(object), Value::Object(sent)) => {
            for (key, value) in sent {
                // A null removes the key, as in a merge patch.
                if value.is_null() {
                    object.remove(key);
                } else {
                    merge(object.entry(key.clone()).or_insert(Value::Null), value);
                }
            }
        }
        (object, sent) => *object = sent.clone(),
    }
}

fn list(api: &FakeApi, uri: &Uri) -> Value {
    let Query(mut query) = Query::<BTreeMap<String, String>>::try_from_uri(uri).unwrap();
    let selector = query.remove("labelSelector").unwrap_or_default();
    let label = selector.split_once('=');
    let fields = query.remove("fieldSelector").unwrap_or_default();
    let is_selected = |object: &Value| {
        let mut fields = fields.split(',').filter_map(|field| field.split_once('='));
        let at = |key: &str| object.pointer(&format!("/{}", key.replace('.', "/")));
        fields.all(|(key, value)| at(key).is_some_and(|existing| existing == value))
    };
    let objects = api.objects.lock().unwrap();
    let prefix = format!("{}/", uri.path());
    let after = query.remove("continue").unwrap_or_default();
    let limit = query.get("limit").map_or(usize::MAX, |limit| limit.parse().unwrap());
    let mut selected = objects
        .iter()
        .filter(|(key, _)| key.starts_with(&prefix) && **key > after)
        .filter(|(_, o)| label.is_none_or(|(key, value)| o["metadata"]["labels"][key] == value))
        .filter(|(_, o)| is_selected(o));
    let (keys, items): (Vec<_>, Vec<_>) = selected.by_ref().take(limit).unzip();
    let token = selected.next().and(keys.last());
    let metadata = json!({"resourceVersion": "1", "continue": token});
    json!({"apiVersion": "v1", "kind": "List", "metadata": metadata, "items": items})
}

fn conflict() -> Value {
    json!({"apiVersion": "v1", "kind": "Status", "status": "Failure", "reason": "AlreadyExists", "code": 409, "message": "it exists", "metadata": {}})
}

fn expired() -> Value {
    json!({"apiVersion": "v1", "kind": "Status", "status": "Failure", "reason": "Expired", "code": 410, "message": "the continue token is too old", "metadata": {}})
}

fn forbidden() -> Value {
    json!({"apiVersion": "v1", "kind": "Status", "status": "Failure", "reason": "Forbidden", "code": 403, "message": "unable to create new content in namespace shop because it is being terminated", "metadata": {}})
}

fn invalid() -> Value {
    json!({"apiVersion": "v1", "kind": "Status", "status": "Failure", "reason": "Invalid", "code": 422, "message": "spec is immutable", "metadata": {}})
}

fn exceeded() -> Value {
    json!({"apiVersion": "v1", "kind": "Status", "status": "Failure", "reason": "Forbidden", "code": 403, "message": "exceeded quota: volumes", "metadata": {}})
}

fn not_found() -> Value {
    json!({"apiVersion": "v1", "kind": "Status", "status": "Failure", "reason": "NotFound", "code": 404, "message": "not found", "metadata": {}})
}
