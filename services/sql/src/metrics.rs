//! The endpoint's metrics, and the port that serves them.

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::http::{StatusCode, header};
use axum::routing::get;
use http_server::Limits;
use prometheus_client::encoding::text::encode;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::Registry;
use sql_types::SqlState;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

use crate::sessions::Sessions;

const LIMITS: Limits = Limits { connections: 64, request_timeout: Duration::from_secs(10) };
const OPEN_METRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

type Label = [(&'static str, &'static str); 1];

pub(crate) struct Metrics {
    logins: Counter,
    login_errors: Family<Label, Counter>,
    errors: Family<Label, Counter>,
    rows: Counter,
    statement_duration: Histogram,
}

impl Metrics {
    pub(crate) fn new() -> Self {
        Self {
            logins: Counter::default(),
            login_errors: Family::default(),
            errors: Family::default(),
            rows: Counter::default(),
            statement_duration: Histogram::new(exponential_buckets(0.000_25, 4.0, 11)),
        }
    }

    pub(crate) fn record_login(&self) {
        self.logins.inc();
    }

    pub(crate) fn record_login_error(&self, state: SqlState) {
        self.login_errors.get_or_create(&[("sqlstate", state.code())]).inc();
    }

    pub(crate) fn record_error(&self, state: SqlState) {
        self.errors.get_or_create(&[("sqlstate", state.code())]).inc();
    }

    pub(crate) fn record_rows(&self, count: u64) {
        self.rows.inc_by(count);
    }

    pub(crate) fn record_statement(&self, duration: Duration) {
        self.statement_duration.observe(duration.as_secs_f64());
    }

    pub(crate) fn serve(
        &self,
        listener: TcpListener,
        sessions: Arc<Sessions>,
        stop: CancellationToken,
    ) -> impl Future<Output = ()> + use<> {
        let connections = Gauge::<i64>::default();
        let registry = Arc::new(self.registry(connections.clone()));
        let scrape = move || async move {
            connections.set(sessions.count() as i64);
            let mut text = String::new();
            encode(&mut text, &registry).map_err(|_| StatusCode::INTERNAL_SERVER_ERROR)?;
            Ok::<_, StatusCode>(([(header::CONTENT_TYPE, OPEN_METRICS)], text))
        };
        let router =
            Router::new().route("/healthz", get(async || "ok\n")).route("/metrics", get(scrape));
        http_server::serve(listener, router, LIMITS, stop)
    }

    fn registry(&self, connections: Gauge) -> Registry {
        let mut registry = Registry::with_prefix("vltava_sql");
        registry.register("connections", "Open sessions", connections);
        registry.register("logins", "Sessions started", self.logins.clone());
        registry.register("login_errors", "Rejected connections", self.login_errors.clone());
        registry.register("errors", "Errors of statements", self.errors.clone());
        registry.register("rows", "Rows sent to clients", self.rows.clone());
        registry.register(
            "statement_duration_seconds",
            "Time until the last row of a successful statement",
            self.statement_duration.clone(),
        );
        registry
    }
}
