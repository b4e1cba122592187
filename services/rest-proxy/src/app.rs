//! Shared handler state.

use std::sync::Arc;

use http_server::Guard;
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::consumers::Instances;
use crate::metrics::Metrics;
use crate::schemas::Registry;
use crate::sessions::Sessions;
use crate::settings::Settings;

#[derive(Debug)]
pub(crate) struct App {
    pub(crate) settings: Settings,
    pub(crate) guard: Guard,
    /// The advertised URL, if configured, without a trailing slash.
    pub(crate) url: Option<String>,
    pub(crate) registry: Arc<Registry>,
    pub(crate) sessions: Sessions,
    pub(crate) instances: Instances,
    /// Memory budget for requests, at one permit per byte.
    pub(crate) memory: Arc<Semaphore>,
    pub(crate) metrics: Metrics,
    /// Cancels polls and stream reads on shutdown.
    pub(crate) stopping: CancellationToken,
    /// Produce streams with pending responses.
    pub(crate) streams: TaskTracker,
}
