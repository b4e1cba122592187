//! What handlers work with.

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
    /// Where clients reach this instance, if that is configured. It has no slash at the end.
    pub(crate) url: Option<String>,
    pub(crate) registry: Arc<Registry>,
    pub(crate) sessions: Sessions,
    pub(crate) instances: Instances,
    /// A permit for each byte of requests that may still be held.
    pub(crate) room: Arc<Semaphore>,
    pub(crate) metrics: Metrics,
    /// Ends the waits for records, and the reading of streams.
    pub(crate) stopping: CancellationToken,
    /// The streams of records that have answers to write.
    pub(crate) streams: TaskTracker,
}
