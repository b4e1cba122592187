//! Read-only query routes.

use super::json;
use super::parameters::{self, Parameters};
use crate::query::lookup::Selection;
use crate::query::peer::{self, PeerRequest, PeerResponse};
use crate::query::{Queries, QueryError};
use axum::extract::{Path, Query, Request, State};
use axum::http::StatusCode;
use axum::middleware::{self, Next};
use axum::response::Response;
use axum::routing::{get, post};
use axum::{Json, Router};
use http_login::{Access, Operation};
use http_server::Guard;
use std::sync::Arc;

const ROUTES: &str = "there is no such path: there are /stores, and below /stores/{name} /keys/{key}, /range, /windows/{key} and \
                      /sessions/{key}";
/// The parameters of queries for several rows.
const RANGE_PARAMETERS: &[&str] = &["from", "to", "order", "limit", "after", "partition"];

type Reply = Result<Response, QueryError>;

struct AccessChecks {
    guard: Guard,
    access: Option<Arc<Access>>,
    group: String,
}

pub(super) fn router(queries: Arc<Queries>, guard: Guard, access: Option<Arc<Access>>) -> Router {
    let checks = AccessChecks { guard, access, group: queries.application_id.clone() };
    routes()
        .fallback(async || json::error(StatusCode::NOT_FOUND, ROUTES))
        .layer(middleware::from_fn_with_state(Arc::new(checks), authorize))
        .with_state(queries)
}

fn routes() -> Router<Arc<Queries>> {
    Router::new()
        .route("/stores", get(stores))
        .route("/stores/{name}/keys/{*key}", get(key))
        .route("/stores/{name}/range", get(range))
        .route("/stores/{name}/windows/{*key}", get(windows))
        .route("/stores/{name}/sessions/{*key}", get(sessions))
        .route(peer::PATH, post(read_for_peer))
}

async fn authorize(
    State(checks): State<Arc<AccessChecks>>,
    request: Request,
    next: Next,
) -> Response {
    let (parts, body) = request.into_parts();
    if let Err(forbidden) = checks.guard.check(&parts.method, &parts.headers) {
        return json::error(StatusCode::FORBIDDEN, forbidden);
    }
    if let Some(access) = &checks.access
        && let Err(denied) =
            access.require_on_group(&parts, Operation::DescribeConfigs, &checks.group).await
    {
        return denied.respond(json::error);
    }
    next.run(Request::from_parts(parts, body)).await
}

async fn stores(State(queries): State<Arc<Queries>>) -> Response {
    json::stores(queries.topology.queryable.values())
}

async fn key(
    State(queries): State<Arc<Queries>>,
    Path((store, key)): Path<(String, String)>,
    Query(params): Query<Parameters>,
) -> Reply {
    params.allow(&["asOf", "partition"])?;
    let key = parameters::key(&key, &queries.store(&store)?.definition)?;
    let selection = match params.time_ms("asOf")? {
        Some(time_ms) => Selection::KeyAsOf(key, time_ms),
        None => Selection::Key(key),
    };
    Ok(json::one_row(&queries.run(&store, params.query(selection)?).await?))
}

async fn range(
    State(queries): State<Arc<Queries>>,
    Path(store): Path<String>,
    Query(params): Query<Parameters>,
) -> Reply {
    params.allow(RANGE_PARAMETERS)?;
    let definition = &queries.store(&store)?.definition;
    let keys = Selection::Range(params.bound("from", definition)?, params.bound("to", definition)?);
    Ok(json::rows(&queries.run(&store, params.query(keys)?).await?))
}

async fn windows(
    State(queries): State<Arc<Queries>>,
    Path((store, key)): Path<(String, String)>,
    Query(params): Query<Parameters>,
) -> Reply {
    params.allow(RANGE_PARAMETERS)?;
    let key = parameters::key(&key, &queries.store(&store)?.definition)?;
    let query = params.query(Selection::Windows(key, params.times_ms()?))?;
    Ok(json::rows(&queries.run(&store, query).await?))
}

async fn sessions(
    State(queries): State<Arc<Queries>>,
    Path((store, key)): Path<(String, String)>,
    Query(params): Query<Parameters>,
) -> Reply {
    params.allow(RANGE_PARAMETERS)?;
    let key = parameters::key(&key, &queries.store(&store)?.definition)?;
    let query = params.query(Selection::Sessions(key, params.times_ms()?))?;
    Ok(json::rows(&queries.run(&store, query).await?))
}

async fn read_for_peer(
    State(queries): State<Arc<Queries>>,
    Json(request): Json<PeerRequest>,
) -> Json<PeerResponse> {
    Json(queries.read_local(request).await.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_routes_are_documented() {
        broker_testing::routes::assert_documented("Streams queries", &routes());
    }
}
