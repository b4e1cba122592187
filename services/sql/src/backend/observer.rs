//! [`Observer`]: the metrics and the log of a session's statements.

use std::net::IpAddr;
use std::sync::Arc;

use crate::metrics::Metrics;

pub(crate) struct Observer {
    pub(crate) metrics: Arc<Metrics>,
    /// The session's user and address, if statements are logged.
    pub(crate) logged_client: Option<(String, IpAddr)>,
}

impl Observer {
    pub(super) fn log_statement(&self, text: &str) {
        if let Some((user, address)) = &self.logged_client {
            tracing::info!(user, %address, text, "statement");
        }
    }
}
