//! Throttling metrics. They have no client label, since clients choose their names.

use std::sync::atomic::AtomicU64;
use std::time::Duration;

use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::registry::Registry;
use protocol::latest::ApiKey;

use super::ApiLabels;

#[derive(Debug, Default)]
pub(crate) struct QuotaMetrics {
    requests: Family<ApiLabels, Counter>,
    seconds: Family<ApiLabels, Counter<f64, AtomicU64>>,
    pub(crate) connections: Counter,
}

impl QuotaMetrics {
    pub(crate) fn new(registry: &mut Registry) -> Self {
        let metrics = Self::default();
        registry.register(
            "throttled_requests",
            "Requests after which a connection was paused for a quota",
            metrics.requests.clone(),
        );
        registry.register(
            "throttle_time_seconds",
            "Time for which connections were paused for a quota",
            metrics.seconds.clone(),
        );
        registry.register(
            "throttled_connections",
            "Connections that were closed for the quota connection_creation_rate",
            metrics.connections.clone(),
        );
        metrics
    }

    pub(crate) fn throttled(&self, key: ApiKey, delay: Duration) {
        let labels = ApiLabels { api: key.name() };
        self.requests.get_or_create(&labels).inc();
        self.seconds.get_or_create(&labels).inc_by(delay.as_secs_f64());
    }
}
