//! `/`, `/health` and `/metrics`.

use axum::Json;
use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::IntoResponse;
use serde_json::{Value, json};

use super::RestError;
use crate::herder::{Herder, HerderError};

/// The reported Kafka version, which tools use for feature detection.
const KAFKA_VERSION: &str = "4.3.1";

/// `ServerInfo`.
pub(super) async fn root(State(herder): State<Herder>) -> Result<Json<Value>, RestError> {
    Ok(Json(json!({
        "version": KAFKA_VERSION,
        "commit": option_env!("VLTAVA_COMMIT").unwrap_or("unknown"),
        "kafka_cluster_id": herder.cluster_id()?,
    })))
}

/// `WorkerStatus` (KIP-1017).
pub(super) async fn health(State(herder): State<Herder>) -> (StatusCode, Json<Value>) {
    let (code, status, message) = match herder.cluster_id() {
        Ok(_) => (
            StatusCode::OK,
            "healthy",
            "Worker has completed startup and is ready to handle requests.".to_owned(),
        ),
        Err(HerderError::Starting(reason)) => (StatusCode::SERVICE_UNAVAILABLE, "starting", reason),
        Err(error) => (StatusCode::INTERNAL_SERVER_ERROR, "unhealthy", error.to_string()),
    };
    (code, Json(json!({ "status": status, "message": message })))
}

/// Returns an empty body during startup, so that scrapes do not fail.
pub(super) async fn metrics(State(herder): State<Herder>) -> impl IntoResponse {
    const OPEN_METRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";
    let text = herder.metrics().unwrap_or_else(|_| "# EOF\n".to_owned());
    ([(header::CONTENT_TYPE, OPEN_METRICS)], text)
}
