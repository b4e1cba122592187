//! Object deletion with immediate garbage collection.

use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use serde_json::Value;

use super::{FakeApi, conflict, not_found};

/// Deletes an object if the preconditions match, and its dependents unless they are orphaned.
pub(super) fn delete(api: &FakeApi, path: &str, options: &Value) -> Response {
    let mut objects = api.objects.lock().unwrap();
    let existing = objects.get(path).map_or_default(|object| object["metadata"].clone());
    let is_target = |field: &str| {
        let requested = &options["preconditions"][field];
        existing.is_null() || requested.is_null() || *requested == existing[field]
    };
    if !is_target("uid") || !is_target("resourceVersion") {
        return (StatusCode::CONFLICT, axum::Json(conflict())).into_response();
    }
    api.writes.lock().unwrap().push(format!("DELETE {path}"));
    let Some(gone) = objects.remove(path) else { return axum::Json(not_found()).into_response() };
    let is_owned = |object: &Value| {
        let owners = object["metadata"]["ownerReferences"].as_array();
        owners.is_some_and(|owners| owners.iter().any(|owner| owner["uid"] == existing["uid"]))
    };
    if options["propagationPolicy"] == "Orphan" {
        for object in objects.values_mut().filter(|object| is_owned(object)) {
            object["metadata"].as_object_mut().unwrap().remove("ownerReferences");
        }
    } else {
        objects.retain(|_, object| !is_owned(object));
    }
    axum::Json(gone).into_response()
}
