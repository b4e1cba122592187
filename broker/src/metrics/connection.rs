//! Connection metrics.

use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;

/// Metrics for connection limits, shared between clones.
#[derive(Debug, Clone, Default)]
pub(crate) struct ConnectionMetrics {
    pub(crate) failed_handshakes: Counter,
    pub(crate) slow_connections: Counter,
    pub(crate) receiving_bytes: Gauge,
    pub(crate) budget_waits: Counter,
}

impl ConnectionMetrics {
    pub(crate) fn registered(registry: &mut Registry) -> Self {
        let metrics = Self::default();
        registry.register(
            "failed_handshakes",
            "TLS handshakes that either side rejected",
            metrics.failed_handshakes.clone(),
        );
        registry.register(
            "slow_connections",
            "Connections closed because they did not log in, finish a request or read a response in time",
            metrics.slow_connections.clone(),
        );
        registry.register(
            "receiving_request_bytes",
            "Memory of large requests that are being received, which queued.max.request.bytes limits",
            metrics.receiving_bytes.clone(),
        );
        registry.register(
            "request_budget_waits",
            "Times that a request found its part of queued.max.request.bytes exhausted",
            metrics.budget_waits.clone(),
        );
        metrics
    }
}
