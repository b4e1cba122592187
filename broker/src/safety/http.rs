//! Paths, queries and status codes.

use std::sync::Arc;

use axum::extract::{Query, Request, State};
use axum::http::{HeaderName, HeaderValue, StatusCode};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use serde::{Deserialize, Serialize};

use super::access::{Access, admit};
use super::actions::{self, ActionError};
use super::queries::{self, NotActive};
use super::responses::Message;
use super::{Safety, Slot, bandwidth, features};

const CLUSTER_ID: HeaderName = HeaderName::from_static("vltava-cluster-id");
/// This node's committed metadata offset.
const METADATA_OFFSET: HeaderName = HeaderName::from_static("vltava-metadata-offset");
/// Maximum brokers per request.
const MAX_BROKERS: usize = 1_000;
/// Replicas that a partition may have.
const MAX_REPLICAS: usize = 1_000;

type SlotState = State<Arc<Slot>>;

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
    routes()
        .layer(middleware::from_fn_with_state(Arc::clone(&slot), add_identity_headers))
        .with_state(Arc::clone(&slot))
        .route_layer(middleware::from_fn_with_state((Arc::new(access), slot), admit))
}

/// Adds the cluster id and metadata offset to each response, so callers can detect a wrong or stale
/// cluster.
async fn add_identity_headers(State(slot): SlotState, request: Request, next: Next) -> Response {
    let mut response = next.run(request).await;
    let Some(safety) = slot.get() else { return response };
    let Some(status) = safety.cluster.quorum.status().await else { return response };
    let headers = response.headers_mut();
    if let Ok(id) = HeaderValue::from_str(&safety.cluster.id) {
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
    fn ids(&self) -> Result<Vec<i32>, Box<Response>> {
        let ids: Result<Vec<i32>, _> =
            self.brokers.split(',').map(|id| id.trim().parse::<i32>()).collect();
        match ids {
            Ok(ids) if ids.len() <= MAX_BROKERS && ids.iter().all(|id| *id >= 0) => Ok(ids),
            _ => Err(Box::new(message(
                StatusCode::BAD_REQUEST,
                format!("brokers={}: expected comma-separated node ids", self.brokers),
                None,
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

fn query_response<T: Serialize>(result: Result<T, NotActive>) -> Response {
    match result {
        Ok(result) => Json(result).into_response(),
        Err(NotActive(controller)) => not_active(controller),
    }
}

fn action_response<T: Serialize>(result: Result<T, ActionError>) -> Response {
    match result {
        Ok(result) => Json(result).into_response(),
        Err(ActionError::NotActive(controller)) => not_active(controller),
        Err(ActionError::Conflict(reason)) => message(StatusCode::CONFLICT, reason, None),
        Err(ActionError::NotFound(reason)) => message(StatusCode::NOT_FOUND, reason, None),
    }
}

/// The broker, once it serves.
fn require_ready(slot: &Slot) -> Result<Arc<Safety>, Box<Response>> {
    slot.get().ok_or_else(|| Box::new(not_active(None)))
}

/// Runs `$body` with the broker and the ids of the query.
macro_rules! with_brokers {
    ($slot:ident, $query:ident, |$safety:ident, $ids:ident| $body:expr) => {{
        let ($safety, $ids) = match (require_ready(&$slot), $query.ids()) {
            (Ok(safety), Ok(ids)) => (safety, ids),
            (Err(response), _) | (_, Err(response)) => return *response,
        };
        $body
    }};
}

async fn restart(State(slot): SlotState, Query(query): Query<BrokersQuery>) -> Response {
    with_brokers!(slot, query, |safety, ids| query_response(queries::restart(&safety, ids).await))
}

async fn replicas(State(slot): SlotState, Query(query): Query<BrokersQuery>) -> Response {
    with_brokers!(slot, query, |safety, ids| query_response(queries::replicas(&safety, &ids).await))
}

async fn quorum(State(slot): SlotState) -> Response {
    match require_ready(&slot) {
        Ok(safety) => query_response(queries::quorum(&safety).await),
        Err(response) => *response,
    }
}

async fn drain(State(slot): SlotState, Query(query): Query<BrokersQuery>) -> Response {
    with_brokers!(slot, query, |safety, ids| action_response(actions::drain(&safety, ids).await))
}

async fn evacuate(State(slot): SlotState, Query(query): Query<BrokersQuery>) -> Response {
    with_brokers!(slot, query, |safety, ids| action_response(
        actions::evacuate_brokers(&safety, &ids).await
    ))
}

async fn spread(State(slot): SlotState) -> Response {
    match require_ready(&slot) {
        Ok(safety) => action_response(actions::rebalance(&safety).await),
        Err(response) => *response,
    }
}

async fn proposal(State(slot): SlotState) -> Response {
    match require_ready(&slot) {
        Ok(safety) => query_response(queries::proposal(&safety).await),
        Err(response) => *response,
    }
}

async fn get_bandwidth(State(slot): SlotState) -> Response {
    match require_ready(&slot) {
        Ok(safety) => query_response(bandwidth::get(&safety).await),
        Err(response) => *response,
    }
}

async fn limit_bandwidth(State(slot): SlotState, Query(limit): Query<BandwidthQuery>) -> Response {
    if limit.bytes_per_second.is_some_and(|rate| rate < 1) {
        let text = "bytesPerSecond must be at least 1; omit it for no limit".to_owned();
        return message(StatusCode::BAD_REQUEST, text, None);
    }
    match require_ready(&slot) {
        Ok(safety) => action_response(bandwidth::limit(&safety, limit.bytes_per_second).await),
        Err(response) => *response,
    }
}

async fn feature_levels(State(slot): SlotState) -> Response {
    match require_ready(&slot) {
        Ok(safety) => query_response(features::get(&safety).await),
        Err(response) => *response,
    }
}

async fn raise_features(State(slot): SlotState) -> Response {
    match require_ready(&slot) {
        Ok(safety) => action_response(features::raise(&safety).await),
        Err(response) => *response,
    }
}

async fn resize(State(slot): SlotState, Query(query): Query<ResizeQuery>) -> Response {
    if !(1..=MAX_REPLICAS).contains(&query.replicas) {
        let text = format!("replicas={}: write 1 to {MAX_REPLICAS}", query.replicas);
        return message(StatusCode::BAD_REQUEST, text, None);
    }
    match require_ready(&slot) {
        Ok(safety) => {
            action_response(actions::resize_topic(&safety, &query.topic, query.replicas).await)
        }
        Err(response) => *response,
    }
}

async fn stop_moves(State(slot): SlotState, Query(query): Query<BrokersQuery>) -> Response {
    with_brokers!(slot, query, |safety, ids| action_response(
        actions::stop_moves(&safety, &ids).await
    ))
}

async fn unregister(State(slot): SlotState, Query(query): Query<BrokersQuery>) -> Response {
    with_brokers!(slot, query, |safety, ids| match ids.as_slice() {
        [id] => action_response(actions::unregister(&safety, *id).await),
        _ => message(
            StatusCode::BAD_REQUEST,
            "specify exactly one broker as broker=N".to_owned(),
            None
        ),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_routes_are_documented() {
        broker_testing::routes::assert_documented("Broker maintenance", &routes());
    }
}
