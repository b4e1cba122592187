//! Probes, `/metrics`, `/status`, `/topology` and `/data-problems`. They are unauthenticated and show
//! no record data. Only the worker's own host may change anything.

use super::metrics;
use super::shared_status::SharedStatus;
use super::status::{StandbysStatus, WorkerState, WorkerStatus};
use super::steps::TopologyReport;
use crate::platform::now_ms;
use axum::Json;
use axum::Router;
use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use axum::routing::{delete, get};
use http_server::Limits;
use serde::Serialize;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

/// Connection limits for probes, scrapers and administrators.
const LIMITS: Limits = Limits { connections: 64, request_timeout: Duration::from_secs(10) };

#[derive(Debug)]
struct Admin {
    topology: TopologyReport,
    shared_status: SharedStatus,
}

pub(super) async fn serve(
    listener: TcpListener,
    topology: TopologyReport,
    shared_status: SharedStatus,
    stop: CancellationToken,
) {
    let router = routes().with_state(Arc::new(Admin { topology, shared_status }));
    http_server::serve(listener, router, LIMITS, stop).await;
}

/// Serves the probes of a worker that has no topology yet: it is live, but not ready. Dropping the
/// future closes the listener and its connections.
pub(crate) async fn serve_starting(
    listener: TcpListener,
    registry_wait: watch::Receiver<Option<String>>,
) {
    let status = move || {
        let cause = registry_wait.borrow().clone();
        let body = serde_json::json!({"state": "CREATED", "schemaRegistryWait": cause});
        std::future::ready(Json(body))
    };
    let router = Router::new()
        .route("/status", get(status))
        .route("/livez", get(async || "ok\n"))
        .fallback(async || (StatusCode::SERVICE_UNAVAILABLE, "starting\n"));
    http_server::serve(listener, router, LIMITS, CancellationToken::new()).await;
}

fn routes() -> Router<Arc<Admin>> {
    Router::new()
        .route("/livez", get(livez))
        .route("/readyz", get(readyz))
        .route("/metrics", get(render))
        .route("/status", get(status))
        .route("/topology", get(topology))
        .route("/data-problems", delete(dismiss_problems))
}

/// Dismisses the problems of this worker's partitions. The commit that stores this starts at the
/// next poll.
async fn dismiss_problems(State(admin): State<Arc<Admin>>, request: Request) -> Response {
    // Whatever can scrape the metrics must not be able to erase the only report of lost data.
    if !http_server::is_local(request.extensions()) {
        let message = "data problems can be dismissed only through localhost: run the command on \
                       the worker's host or in its pod, or use kubectl port-forward";
        return (StatusCode::FORBIDDEN, message).into_response();
    }
    tracing::info!(app = %admin.topology.application_id, "the data problems are dismissed");
    admin.shared_status.ledger().dismiss();
    StatusCode::NO_CONTENT.into_response()
}

/// Fails only when a restart would help.
async fn livez(State(admin): State<Arc<Admin>>) -> Response {
    match admin.shared_status.state() {
        WorkerState::Error => (StatusCode::SERVICE_UNAVAILABLE, "failed\n").into_response(),
        _ => "ok\n".into_response(),
    }
}

/// Succeeds while the worker is processing.
async fn readyz(State(admin): State<Arc<Admin>>) -> Response {
    let status = admin.shared_status.redacted_snapshot();
    if status.state == WorkerState::Running {
        return "ok\n".into_response();
    }
    let message = status.message.unwrap_or_default();
    let text = format!("{} {message}\n", status.state.name());
    (StatusCode::SERVICE_UNAVAILABLE, text).into_response()
}

async fn render(State(admin): State<Arc<Admin>>) -> Response {
    let application_id = &admin.topology.application_id;
    let shared_status = &admin.shared_status;
    let mut text =
        metrics::render(application_id, &shared_status.snapshot(), shared_status.unreadable());
    metrics::add_late(&mut text, application_id, shared_status.record_counts().late);
    metrics::add_drops(&mut text, application_id, &shared_status.drops());
    let problems = shared_status.ledger().all();
    metrics::add_problems(&mut text, application_id, &problems);
    metrics::add_failing(&mut text, application_id, shared_status.is_failing());
    metrics::add_joins(&mut text, application_id, &shared_status.join_counts());
    metrics::add_standbys(&mut text, application_id, &shared_status.standbys());
    metrics::add_lookups(&mut text, application_id, &shared_status.lookup_counters());
    ([(CONTENT_TYPE, "text/plain; version=0.0.4")], text).into_response()
}

async fn topology(State(admin): State<Arc<Admin>>) -> Response {
    Json(admin.topology.clone().with_counts(&admin.shared_status.step_counts(), now_ms()))
        .into_response()
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct StatusResponse {
    #[serde(flatten)]
    worker: WorkerStatus,
    #[serde(flatten)]
    records: crate::RecordCounts,
    joins: BTreeMap<String, crate::JoinCounts>,
    drops: Vec<crate::DropCount>,
    data_problems: crate::DataProblems,
    dead_letter_topic: Option<String>,
    guarantee: &'static str,
    /// Reason the worker is waiting for its schema registry, if it is.
    schema_registry_wait: Option<String>,
    /// The failing lookup that a task is waiting for, if any.
    lookup_wait: Option<String>,
    seconds_since_failure: Option<u64>,
    #[serde(flatten)]
    standbys: StandbysStatus,
}

async fn status(State(admin): State<Arc<Admin>>) -> Response {
    let dead_letter_topic = admin.shared_status.dead_letter_topic();
    let guarantee = admin.shared_status.guarantee().name();
    let schema_registry_wait = admin.shared_status.registry_wait();
    let worker = admin.shared_status.redacted_snapshot();
    let standbys = admin.shared_status.standbys();
    let records = admin.shared_status.record_counts();
    let data_problems = admin.shared_status.ledger().all();
    Json(StatusResponse {
        worker,
        records,
        joins: admin.shared_status.join_counts(),
        drops: admin.shared_status.drops(),
        data_problems,
        dead_letter_topic,
        guarantee,
        schema_registry_wait,
        lookup_wait: admin.shared_status.lookup_wait(),
        seconds_since_failure: admin.shared_status.seconds_since_failure(),
        standbys,
    })
    .into_response()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::raw_record::Input;
    use crate::runtime::error::SessionError;
    use crate::task::Failure;
    use std::net::Ipv4Addr;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpStream;

    #[test]
    fn all_routes_are_documented() {
        broker_testing::routes::assert_documented("Streams admin port", &routes());
    }

    #[tokio::test]
    async fn failure_is_located_without_quoting_the_record() {
        let input = Input { topic: "cards".into(), offset: 7, ..Input::none() };
        let failure = Failure { step: "parse".into(), message: "4111 is odd".to_owned(), input };
        let shared_status = SharedStatus::default();
        shared_status.set_failed(&SessionError::Record(Box::new(failure)));
        assert!(shared_status.snapshot().message.unwrap().contains("4111"));
        let admin = Arc::new(Admin { topology: TopologyReport::default(), shared_status });
        for response in [status(State(admin.clone())).await, readyz(State(admin)).await] {
            let body = axum::body::to_bytes(response.into_body(), 4096).await.unwrap();
            let text = String::from_utf8_lossy(&body);
            assert!(["cards", "offset 7", "parse"].iter().all(|part| text.contains(part)));
            assert!(!text.contains("4111"), "{text}");
        }
    }

    #[tokio::test]
    async fn rejects_dismissal_that_is_not_from_localhost() {
        let shared_status = SharedStatus::default();
        let admin = Arc::new(Admin { topology: TopologyReport::default(), shared_status });
        let request = Request::new(axum::body::Body::empty());
        let response = dismiss_problems(State(admin.clone()), request).await;
        assert_eq!(response.status(), StatusCode::FORBIDDEN);
        assert!(!admin.shared_status.ledger().is_dismissed());
    }

    #[test]
    fn failure_has_an_age_before_and_after_its_commit() {
        let shared_status = SharedStatus::default();
        shared_status.on_commit();
        assert_eq!(shared_status.seconds_since_failure(), None);
        shared_status.add_drops([(&"parse".into(), crate::DropReason::Failed, 1)].into_iter());
        assert_eq!(shared_status.seconds_since_failure(), Some(0));
        shared_status.on_commit();
        assert!(shared_status.seconds_since_failure().is_some());
    }

    #[tokio::test]
    async fn status_reports_registry_wait() {
        let shared_status = SharedStatus::default();
        let admin = Arc::new(Admin {
            topology: TopologyReport::default(),
            shared_status: shared_status.clone(),
        });
        for reason in [Some("no such subject"), None] {
            shared_status.set_registry_wait(reason);
            let body = status(State(admin.clone())).await.into_body();
            let body = axum::body::to_bytes(body, 4096).await.unwrap();
            let response: serde_json::Value = serde_json::from_slice(&body).unwrap();
            assert_eq!(response["schemaRegistryWait"].as_str(), reason);
        }
    }

    #[tokio::test]
    async fn responds_when_saturated_with_partial_requests() {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let address = listener.local_addr().unwrap();
        let shared_status = SharedStatus::default();
        let stop = CancellationToken::new();
        tokio::spawn(serve(listener, TopologyReport::default(), shared_status, stop));
        let mut half_sent = Vec::new();
        for _ in 0..=LIMITS.connections {
            let mut client = TcpStream::connect(address).await.unwrap();
            client.write_all(b"GET /livez HTTP/1.1\r\nHost:").await.unwrap();
            half_sent.push(client);
        }
        let mut client = TcpStream::connect(address).await.unwrap();
        let request = b"GET /livez HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n";
        client.write_all(request).await.unwrap();
        let mut response = String::new();
        client.read_to_string(&mut response).await.unwrap();
        assert!(response.ends_with("ok\n"), "{response}");
        assert_eq!(half_sent[0].read(&mut [0]).await.unwrap_or(0), 0, "the oldest was closed");
    }
}
