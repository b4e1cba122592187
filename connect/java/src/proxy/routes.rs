//! The endpoints that the proxy admits. Others, such as those of REST extensions, return 404.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::FromRequest;
use axum::http::Method;
use axum::response::IntoResponse;
use axum::routing::{get, post, put};
use axum::{Json, Router};
use connect::rest::RestError;
use percent_encoding::percent_decode_str;

use super::metrics::{self, Metrics};
use super::reads::{self, connector_action, relay};
use super::upstream::Upstream;
use super::writes;
use crate::rest_client::{Request, Response, path};

/// The signature of a request between workers (KIP-507). No other header reaches the JVM.
const SIGNATURE_HEADERS: [&str; 2] =
    ["x-connect-authorization", "x-connect-request-signature-algorithm"];

pub(super) fn router(upstream: Arc<Upstream>, metrics: Arc<Metrics>) -> Router {
    Router::new()
        .route("/", get(relay))
        .route("/health", get(relay))
        .route("/metrics", get(metrics::get).with_state(metrics))
        .route("/admin/loggers", get(relay))
        .route("/admin/loggers/", get(relay))
        .route("/admin/loggers/{name}", get(relay).put(relay))
        .route("/connector-plugins", get(relay))
        .route("/connector-plugins/{plugin}/config", get(relay))
        .route("/connector-plugins/{plugin}/config/validate", put(writes::validate))
        .route("/connectors", get(reads::list).post(writes::create))
        .route("/connectors/{name}", get(reads::info).delete(connector_action))
        .route(
            "/connectors/{name}/config",
            get(reads::config).put(writes::put).patch(writes::patch),
        )
        .route("/connectors/{name}/status", get(reads::status))
        .route("/connectors/{name}/tasks", get(reads::tasks).post(relay))
        .route("/connectors/{name}/tasks/{task}/status", get(reads::status))
        .route("/connectors/{name}/tasks/{task}/restart", post(connector_action))
        .route("/connectors/{name}/fence", put(relay))
        .route("/connectors/{name}/restart", post(reads::status))
        .route("/connectors/{name}/pause", put(connector_action))
        .route("/connectors/{name}/resume", put(connector_action))
        .route("/connectors/{name}/stop", put(connector_action))
        .route("/connectors/{name}/topics", get(relay))
        .route("/connectors/{name}/topics/reset", put(relay))
        .route(
            "/connectors/{name}/offsets",
            get(connector_action).patch(connector_action).delete(connector_action),
        )
        .with_state(upstream)
}

/// Extracts the request to send to the JVM. Its path is escaped again, because Jetty gives some
/// characters, such as `;`, a meaning that this router does not.
impl<S: Send + Sync> FromRequest<S> for Request {
    type Rejection = RestError;

    async fn from_request(original: axum::extract::Request, state: &S) -> Result<Self, RestError> {
        let segments = original.uri().path().split_terminator('/').skip(1);
        let segments: Vec<_> =
            segments.map(|text| percent_decode_str(text).decode_utf8_lossy()).collect();
        let mut request = Self::new(original.method().clone(), path(&segments)?);
        if request.method == Method::HEAD {
            request.method = Method::GET;
        }
        if let Some(query) = original.uri().query() {
            request.target.extend(["?", query]);
        }
        for name in SIGNATURE_HEADERS {
            if let Some(value) = original.headers().get(name) {
                request.headers.insert(name, value.clone());
            }
        }
        let body = Bytes::from_request(original, state).await;
        request.body = body.map_err(|rejection| RestError::of(rejection.status()))?;
        Ok(request)
    }
}

impl IntoResponse for Response {
    fn into_response(self) -> axum::response::Response {
        if self.body.is_null() {
            self.status.into_response()
        } else {
            (self.status, Json(self.body)).into_response()
        }
    }
}
