//! Internal endpoints for inter-worker requests.

use axum::Json;
use axum::body::Bytes;
use axum::extract::{FromRequestParts, Path, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, StatusCode};
use serde_json::{Value, json};

use super::RestError;
use crate::api::config::Config;
use crate::herder::cluster::{Forward, Signature};
use crate::herder::{Herder, HerderError, TaskId};

/// A herder handle that forwards requests as far as `?forward=` allows.
pub(super) struct Forwarding(pub(super) Herder);

impl FromRequestParts<Herder> for Forwarding {
    type Rejection = RestError;

    async fn from_request_parts(parts: &mut Parts, herder: &Herder) -> Result<Self, RestError> {
        let mut pairs = parts.uri.query().unwrap_or_default().split('&');
        let forward = match pairs.find_map(|pair| pair.strip_prefix("forward=")) {
            None => Forward::Twice,
            Some(value) if value.eq_ignore_ascii_case("true") => Forward::Once,
            Some(_) => Forward::Never,
        };
        Ok(Forwarding(Herder { forward, ..herder.clone() }))
    }
}

/// Selects the herder handle for a config write. A signed request comes from a worker's embedding
/// program, and is treated like its call to [`Herder::put_config`].
pub(super) fn for_sender(
    herder: Herder,
    headers: &HeaderMap,
    body: &[u8],
) -> Result<Herder, RestError> {
    let Some(signature) = Signature::from_headers(headers) else { return Ok(herder) };
    match herder.started()?.peers.keys.verify(body, Some(&signature)) {
        Ok(()) => Ok(Herder { files: None, validates_live: false, ..herder }),
        Err(HerderError::Forbidden(reason)) => {
            let reason = format!("{reason}, which may have been renewed; send the request again");
            Err(HerderError::Conflict(reason).into())
        }
        Err(error) => Err(error.into()),
    }
}

/// Returns whether a worker signed the request. Fails if a required signature is missing.
fn check_signature(herder: &Herder, headers: &HeaderMap, body: &[u8]) -> Result<bool, RestError> {
    let started = herder.started()?;
    match started.peers.keys.verify(body, Signature::from_headers(headers).as_ref()) {
        Err(error) if started.role.borrow().requires_signatures => Err(error.into()),
        verified => Ok(verified.is_ok()),
    }
}

/// Accepts task configs from the connector's worker.
pub(super) async fn put_task_configs(
    Forwarding(herder): Forwarding,
    Path(name): Path<String>,
    headers: HeaderMap,
    body: Bytes,
) -> Result<StatusCode, RestError> {
    let is_signed = check_signature(&herder, &headers, &body)?;
    let configs: Vec<Config> = serde_json::from_slice(&body)
        .map_err(|_| RestError::bad_request("the body must be an array of configurations"))?;
    if !is_signed {
        herder.check_task_files(&name, &configs).await?;
    }
    herder.started()?.put_task_configs(&name, configs, herder.forward).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Fences previous producers before an exactly-once source task starts.
pub(super) async fn fence(
    Forwarding(herder): Forwarding,
    Path(name): Path<String>,
    headers: HeaderMap,
    body: Bytes,
) -> Result<StatusCode, RestError> {
    check_signature(&herder, &headers, &body)?;
    herder.started()?.fence_previous_tasks(&name, herder.forward).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Returns a local source task's remaining work, or null. Not in Kafka.
pub(super) async fn progress(
    Forwarding(herder): Forwarding,
    Path((name, task)): Path<(String, u32)>,
) -> Result<Json<Value>, RestError> {
    let busy = herder.started()?.busy(&TaskId::new(&name, task));
    Ok(Json(json!({ "busy": busy })))
}

/// Returns the member id by which followers authenticate this leader. Not in Kafka.
pub(super) async fn member_id(State(herder): State<Herder>) -> Result<Json<String>, RestError> {
    Ok(Json(herder.started()?.peers.member_id.lock().to_string()))
}
