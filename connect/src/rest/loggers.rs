//! `/admin/loggers`.

use std::collections::{BTreeMap, HashMap};

use axum::Json;
use axum::body::Bytes;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};

use super::{RestError, body};
use crate::herder::Herder;
use crate::loggers::{self, Level, LoggerLevel, LoggersError};

type Result<T> = std::result::Result<T, RestError>;

pub(super) async fn list() -> Json<BTreeMap<String, LoggerLevel>> {
    Json(loggers::all())
}

pub(super) async fn get(Path(name): Path<String>) -> Result<Json<LoggerLevel>> {
    let logger = loggers::get(&name);
    logger.map(Json).ok_or_else(|| RestError::not_found(format!("Logger {name} not found.")))
}

/// `{"level":"DEBUG"}`, for this worker or (`?scope=cluster`) for all of its group.
pub(super) async fn put(
    State(herder): State<Herder>,
    Path(name): Path<String>,
    Query(query): Query<HashMap<String, String>>,
    body: Bytes,
) -> Result<Response> {
    let body = body::patch(body::object(&body)?)?;
    let level_name = body.into_iter().find(|(key, _)| key == "level").and_then(|(_, level)| level);
    let level_name = level_name.ok_or_else(|| {
        RestError::bad_request("Desired 'level' parameter was not specified in request.")
    })?;
    let level = Level::parse(&level_name)
        .ok_or_else(|| RestError::not_found(format!("invalid log level '{level_name}'.")))?;
    // As in Kafka, an unknown scope means this worker.
    if query.get("scope").is_some_and(|scope| scope.eq_ignore_ascii_case("cluster")) {
        loggers::check()?;
        herder.set_cluster_level(&name, level).await?;
        return Ok(StatusCode::NO_CONTENT.into_response());
    }
    let changed = loggers::set(&name, level)?;
    tracing::info!(name, level = level.name(), ?changed, "set log levels");
    Ok(Json(changed).into_response())
}

impl From<LoggersError> for RestError {
    fn from(error: LoggersError) -> Self {
        let status = match &error {
            LoggersError::NotOurs => StatusCode::NOT_IMPLEMENTED,
            LoggersError::TooMany => StatusCode::BAD_REQUEST,
            LoggersError::Apply(_) => StatusCode::INTERNAL_SERVER_ERROR,
        };
        RestError { status, message: error.to_string() }
    }
}
