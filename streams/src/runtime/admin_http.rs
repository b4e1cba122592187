//! Probes, `/metrics`, `/status` and `/topology`. They are unauthenticated and show no record data.

use super::board::StatusBoard;
use super::metrics;
use super::status::{StandbysStatus, WorkerState, WorkerStatus};
use super::steps::TopologyReport;
use crate::platform::now_ms;
use axum::Json;
use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use http_server::Limits;
use serde::Serialize;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

/// Connection limits for probes, scrapers and administrators.
const LIMITS: Limits = Limits { connections: 64, request_timeout: Duration::from_secs(10) };

#[derive(Debug)]
struct Admin {
    topology: TopologyReport,
    board: StatusBoard,
}

pub(super) async fn serve(
    listener: TcpListener,
    topology: TopologyReport,
    board: StatusBoard,
    stop: CancellationToken,
) {
    let router = routes().with_state(Arc::new(Admin { topology, board }));
    http_server::serve(listener, router, LIMITS, stop).await;
}

fn routes() -> Router<Arc<Admin>> {
    Router::new()
        .route("/livez", get(livez))
        .route("/readyz", get(readyz))
        .route("/metrics", get(render))
        .route("/status", get(status))
        .route("/topology", get(topology))
}

/// Fails only when a restart would help.
async fn livez(State(admin): State<Arc<Admin>>) -> Response {
    match admin.board.state() {
        WorkerState::Error => (StatusCode::SERVICE_UNAVAILABLE, "failed\n").into_response(),
        _ => "ok\n".into_response(),
    }
}

/// Succeeds while the worker is processing.
async fn readyz(State(admin): State<Arc<Admin>>) -> Response {
    let status = admin.board.redacted_snapshot();
    if status.state == WorkerState::Running {
        return "ok\n".into_response();
    }
    let message = status.message.unwrap_or_default();
    let text = format!("{} {message}\n", status.state.name());
    (StatusCode::SERVICE_UNAVAILABLE, text).into_response()
}

async fn render(State(admin): State<Arc<Admin>>) -> Response {
    let (application_id, board) = (&admin.topology.application_id, &admin.board);
    let mut text = metrics::render(application_id, &board.snapshot(), board.unreadable());
    metrics::add_late(&mut text, application_id, board.record_counts().late);
    metrics::add_standbys(&mut text, application_id, &board.standbys());
    ([(CONTENT_TYPE, "text/plain; version=0.0.4")], text).into_response()
}

async fn topology(State(admin): State<Arc<Admin>>) -> Response {
    Json(admin.topology.clone().with_counts(&admin.board.step_counts(), now_ms())).into_response()
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct StatusAnswer {
    #[serde(flatten)]
    worker: WorkerStatus,
    #[serde(flatten)]
    records: crate::RecordCounts,
    dead_letter_topic: Option<String>,
    guarantee: &'static str,
    /// Reason the worker is waiting for its schema registry, if it is.
    schema_registry_wait: Option<String>,
    #[serde(flatten)]
    standbys: StandbysStatus,
}

async fn status(State(admin): State<Arc<Admin>>) -> Response {
    let dead_letter_topic = admin.board.dead_letter_topic();
    let guarantee = admin.board.guarantee().name();
    let schema_registry_wait = admin.board.registry_wait();
    let (worker, standbys) = (admin.board.redacted_snapshot(), admin.board.standbys());
    let records = admin.board.record_counts();
    Json(StatusAnswer {
        worker,
        records,
        dead_letter_topic,
        guarantee,
        schema_registry_wait,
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
        let board = StatusBoard::default();
        board.set_failed(&SessionError::Record(Box::new(failure)));
        assert!(board.snapshot().message.unwrap().contains("4111"));
        let admin = Arc::new(Admin { topology: TopologyReport::default(), board });
        for response in [status(State(admin.clone())).await, readyz(State(admin)).await] {
            let body = axum::body::to_bytes(response.into_body(), 4096).await.unwrap();
            let text = String::from_utf8_lossy(&body);
            assert!(["cards", "offset 7", "parse"].iter().all(|part| text.contains(part)));
            assert!(!text.contains("4111"), "{text}");
        }
    }

    #[tokio::test]
    async fn status_reports_registry_wait() {
        let board = StatusBoard::default();
        let admin = Arc::new(Admin { topology: TopologyReport::default(), board: board.clone() });
        for reason in [Some("no such subject"), None] {
            board.set_registry_wait(reason);
            let body = status(State(admin.clone())).await.into_body();
            let body = axum::body::to_bytes(body, 4096).await.unwrap();
            let answer: serde_json::Value = serde_json::from_slice(&body).unwrap();
            assert_eq!(answer["schemaRegistryWait"].as_str(), reason);
        }
    }

    #[tokio::test]
    async fn responds_when_saturated_with_partial_requests() {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let address = listener.local_addr().unwrap();
        let (board, stop) = (StatusBoard::default(), CancellationToken::new());
        tokio::spawn(serve(listener, TopologyReport::default(), board, stop));
        let mut half_sent = Vec::new();
        for _ in 0..=LIMITS.connections {
            let mut client = TcpStream::connect(address).await.unwrap();
            client.write_all(b"GET /livez HTTP/1.1\r\nHost:").await.unwrap();
            half_sent.push(client);
        }
        let mut client = TcpStream::connect(address).await.unwrap();
        let request = b"GET /livez HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n";
        client.write_all(request).await.unwrap();
        let mut answer = String::new();
        client.read_to_string(&mut answer).await.unwrap();
        assert!(answer.ends_with("ok\n"), "{answer}");
        assert_eq!(half_sent[0].read(&mut [0]).await.unwrap_or(0), 0, "the oldest was closed");
    }
}
