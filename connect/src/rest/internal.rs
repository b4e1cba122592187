//! What workers of a group ask each other.

use axum::Json;
use axum::body::Bytes;
use axum::extract::{FromRequestParts, Path};
use axum::http::request::Parts;
use axum::http::{HeaderMap, StatusCode};
use serde_json::{Value, json};

use super::RestError;
use crate::config::Config;
use crate::herder::cluster::{Forward, Signature};
use crate::herder::{Herder, HerderError, TaskId};

/// The herder, for a request that another worker may have to answer. It passes it on as often as `?forward=` allows.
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

/// The herder for a configuration. One that a worker has signed comes from the program that this worker is part of, and is
/// taken as [`Herder::put_config`] takes it there.
pub(super) fn for_sender(
    herder: Herder,
    headers: &HeaderMap,
    body: &[u8],
) -> Result<Herder, RestError> {
    let Some(signature) = Signature::from_headers(headers) else { return Ok(herder) };
    match herder.started()?.peers.keys.verify(body, Some(&signature)) {
        Ok(()) => Ok(Herder { files: None, checks_live: false, ..herder }),
        Err(HerderError::Forbidden(why)) => {
            let why = format!("{why}, which may have been renewed; send the request again");
            Err(HerderError::Conflict(why).into())
        }
        Err(error) => Err(error.into()),
    }
}

/// Whether a worker has signed the request. If none has, that is an error where the group's protocol has signatures.
fn check_signature(herder: &Herder, headers: &HeaderMap, body: &[u8]) -> Result<bool, RestError> {
    let started = herder.started()?;
    match started.peers.keys.verify(body, Signature::from_headers(headers).as_ref()) {
        Err(error) if started.role.borrow().requires_signatures => Err(error.into()),
        verified => Ok(verified.is_ok()),
    }
}

/// The worker that runs a connector hands in the configurations of its tasks.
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

/// An exactly-once source task has the producers of earlier ones fenced before it starts.
pub(super) async fn fence(
    Forwarding(herder): Forwarding,
    Path(name): Path<String>,
    headers: HeaderMap,
    body: Bytes,
) -> Result<StatusCode, RestError> {
    check_signature(&herder, &headers, &body)?;
    herder.started()?.fence_earlier_tasks(&name, herder.forward).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// What a source task on this worker has left to do; null if nothing. Not in Kafka.
pub(super) async fn progress(
    Forwarding(herder): Forwarding,
    Path((name, task)): Path<(String, u32)>,
) -> Result<Json<Value>, RestError> {
    let busy = herder.started()?.busy(&TaskId::new(&name, task));
    Ok(Json(json!({ "busy": busy })))
}
