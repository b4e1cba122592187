//! Paths, queries and status codes.

use std::sync::Arc;

use axum::extract::{Query, Request, State};
use axum::http::{HeaderName, HeaderValue, StatusCode};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use http_server::audit::{AuditedApi, RequestKind};
use serde::{Deserialize, Serialize};

use super::access::{Access, admit};
use super::actions::{self, ActionError};
use super::responses::Message;
use super::{Safety, Slot, bandwidth, features, queries};

const CLUSTER_ID: HeaderName = HeaderName::from_static("vltava-cluster-id");
/// This node's committed metadata offset.
const METADATA_OFFSET: HeaderName = HeaderName::from_static("vltava-metadata-offset");
/// Maximum brokers per request.
const MAX_BROKERS: usize = 1_000;
/// Replicas that a partition may have.
const MAX_REPLICAS: usize = 1_000;
const AUDIT: AuditedApi = AuditedApi {
    interface: "safety",
    parameters: &["broker", "brokers", "bytesPerSecond", "replicas", "topic"],
    classify: |request| {
        // The middleware also wraps the port's fallback.
        if request.uri().path().starts_with("/safety/") {
            RequestKind::Change
        } else {
            RequestKind::Other
        }
    },
};

type SlotState = State<Arc<Slot>>;
type Reply = Result<Response, ActionError>;

fn routes() -> Router<Arc<Slot>> {
    Router::new()
        .route("/safety/restart", get(restart))
        .route("/safety/replicas", get(replicas))
        .route("/safety/quorum", get(quorum))
        .route("/safety/drain", post(drain))
        .route("/safety/evacuate", post(evacuate))
        .route("/safety/spread", get(proposal).post(spread))
        .route("/safety/bandwidth", get(get_bandwidth).post(limit_bandwidth))
        .route("/safety/features", get(feature_levels).post(raise_features))
        .route("/safety/resize", post(resize))
        .route("/safety/stop-moves", post(stop_moves))
        .route("/safety/unregister", post(unregister))
}

pub(crate) fn router(slot: Arc<Slot>, access: Access) -> Router {
    let router = routes()
        .layer(middleware::from_fn_with_state(Arc::clone(&slot), add_identity_headers))
        .with_state(Arc::clone(&slot))
        .route_layer(middleware::from_fn_with_state((Arc::new(access), slot), admit));
    AUDIT.wrap(router)
}

/// Adds the cluster id and metadata offset to each response, so callers can detect a wrong or stale
/// cluster.
async fn add_identity_headers(State(slot): SlotState, request: Request, next: Next) -> Response {
    let mut response = next.run(request).await;
    let Some(safety) = slot.get() else { return response };
    let Some(status) = safety.cluster.quorum.status().await else { return response };
    let headers = response.headers_mut();
    if let Ok(id) = HeaderValue::from_bytes(safety.cluster.id.as_bytes()) {
        headers.insert(CLUSTER_ID, id);
    }
    headers.insert(METADATA_OFFSET, status.high_watermark.into());
    response
}

#[derive(Debug, Deserialize)]
struct BrokersQuery {
    #[serde(alias = "broker")]
    brokers: String,
}

#[derive(Debug, Deserialize)]
struct ResizeQuery {
    topic: String,
    replicas: usize,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct BandwidthQuery {
    bytes_per_second: Option<i64>,
}

impl BrokersQuery {
    fn ids(&self) -> Result<Vec<i32>, ActionError> {
        let ids: Result<Vec<i32>, _> =
            self.brokers.split(',').map(|id| id.trim().parse::<i32>()).collect();
        match ids {
            Ok(ids) if ids.len() <= MAX_BROKERS && ids.iter().all(|id| *id >= 0) => Ok(ids),
            _ => Err(ActionError::BadRequest(format!(
                "brokers={}: expected comma-separated node ids",
                self.brokers
            ))),
        }
    }
}

pub(super) fn message(status: StatusCode, message: String, controller: Option<i32>) -> Response {
    (status, Json(Message { message, controller })).into_response()
}

pub(super) fn not_active(controller: Option<i32>) -> Response {
    let text = "this node is not the active controller, or could not be sure of it";
    message(StatusCode::SERVICE_UNAVAILABLE, text.to_owned(), controller)
}

impl IntoResponse for ActionError {
    fn into_response(self) -> Response {
        match self {
            Self::NotActive(controller) => not_active(controller),
            Self::BadRequest(reason) => message(StatusCode::BAD_REQUEST, reason, None),
            Self::Conflict(reason) => message(StatusCode::CONFLICT, reason, None),
            Self::NotFound(reason) => message(StatusCode::NOT_FOUND, reason, None),
        }
    }
}

fn respond(result: Result<impl Serialize, impl Into<ActionError>>) -> Reply {
    result.map(|body| Json(body).into_response()).map_err(Into::into)
}

/// The broker, once it serves.
fn require_ready(slot: &Slot) -> Result<Arc<Safety>, ActionError> {
    slot.get().ok_or(ActionError::NotActive(None))
}

async fn restart(State(slot): SlotState, Query(query): Query<BrokersQuery>) -> Reply {
    let safety = require_ready(&slot)?;
    let ids = query.ids()?;
    respond(queries::restart(&safety, ids).await)
}

async fn replicas(State(slot): SlotState, Query(query): Query<BrokersQuery>) -> Reply {
    let safety = require_ready(&slot)?;
    let ids = query.ids()?;
    respond(queries::replicas(&safety, &ids).await)
}

async fn quorum(State(slot): SlotState) -> Reply {
    let safety = require_ready(&slot)?;
    respond(queries::quorum(&safety).await)
}

async fn drain(State(slot): SlotState, Query(query): Query<BrokersQuery>) -> Reply {
    let safety = require_ready(&slot)?;
    let ids = query.ids()?;
    respond(actions::drain(&safety, ids).await)
}

async fn evacuate(State(slot): SlotState, Query(query): Query<BrokersQuery>) -> Reply {
    let safety = require_ready(&slot)?;
    let ids = query.ids()?;
    respond(actions::evacuate_brokers(&safety, &ids).await)
}

async fn spread(State(slot): SlotState) -> Reply {
    let safety = require_ready(&slot)?;
    respond(actions::rebalance(&safety).await)
}

async fn proposal(State(slot): SlotState) -> Reply {
    let safety = require_ready(&slot)?;
    respond(queries::proposal(&safety).await)
}

async fn get_bandwidth(State(slot): SlotState) -> Reply {
    let safety = require_ready(&slot)?;
    respond(bandwidth::get(&safety).await)
}

async fn limit_bandwidth(State(slot): SlotState, Query(limit): Query<BandwidthQuery>) -> Reply {
    if limit.bytes_per_second.is_some_and(|rate| rate < 1) {
        let text = "bytesPerSecond must be at least 1; omit it for no limit".to_owned();
        return Err(ActionError::BadRequest(text));
    }
    let safety = require_ready(&slot)?;
    respond(bandwidth::limit(&safety, limit.bytes_per_second).await)
}

async fn feature_levels(State(slot): SlotState) -> Reply {
    let safety = require_ready(&slot)?;
    respond(features::get(&safety).await)
}

async fn raise_features(State(slot): SlotState) -> Reply {
    let safety = require_ready(&slot)?;
    respond(features::raise(&safety).await)
}

async fn resize(State(slot): SlotState, Query(query): Query<ResizeQuery>) -> Reply {
    if !(1..=MAX_REPLICAS).contains(&query.replicas) {
        let text = format!("replicas={}: write 1 to {MAX_REPLICAS}", query.replicas);
        return Err(ActionError::BadRequest(text));
    }
    let safety = require_ready(&slot)?;
    respond(actions::resize_topic(&safety, &query.topic, query.replicas).await)
}

async fn stop_moves(State(slot): SlotState, Query(query): Query<BrokersQuery>) -> Reply {
    let safety = require_ready(&slot)?;
    let ids = query.ids()?;
    respond(actions::stop_moves(&safety, &ids).await)
}

async fn unregister(State(slot): SlotState, Query(query): Query<BrokersQuery>) -> Reply {
    let safety = require_ready(&slot)?;
    let ids = query.ids()?;
    match ids.as_slice() {
        [id] => respond(actions::unregister(&safety, *id).await),
        _ => Err(ActionError::BadRequest("specify exactly one broker as broker=N".to_owned())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_routes_are_documented() {
        broker_testing::routes::assert_documented("Broker maintenance", &routes());
    }
}
