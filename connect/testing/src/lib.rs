//! Conformance tests for connector authors.
//!
//! Implement [`SourceUnderTest`] or [`SinkUnderTest`] to create the connector and inspect its
//! external system, then call [`check_source`] or [`check_sink`]. They drive tasks like a worker,
//! without Kafka: resuming from each offset, cancelling polls, killing and pausing tasks,
//! redelivering batches, and stalling a sink's system. They panic with a description of any
//! violation.
//!
//! Task memory is not observable, so the checks rely on poll sizes and on
//! [`SourceUnderTest::handed_out`] and [`SinkUnderTest::stall`].
//!
//! There are no timing assertions. A call that exceeds [`PATIENCE`] counts as hung.

mod definition;
mod sink;
mod source;

use std::path::Path;
use std::time::Duration;

use connect_api::ConnectorContext;

pub use sink::{SinkUnderTest, check_sink};
pub use source::{Position, SourceUnderTest, check_source};

/// Timeout for any plugin call.
pub const PATIENCE: Duration = Duration::from_secs(60);

/// Duration of a pause or stall. A slow machine may miss a bug, but never fails a correct
/// connector.
const PAUSE: Duration = Duration::from_millis(300);

/// Default limit on the records that a task may buffer.
const MAX_BUFFERED: usize = 100;

/// Backoff after a retriable error, so that a task that fails immediately cannot starve timers.
const BACKOFF: Duration = Duration::from_millis(10);

/// Returns a context that lets a connector reach its test's server.
fn context() -> ConnectorContext {
    let policy = "public,private,loopback".parse().unwrap_or_default();
    ConnectorContext::new("conformance", Path::new("/")).with_host_policy(policy)
}

/// Awaits a call, panicking on timeout.
async fn with_timeout<T>(what: &str, call: impl Future<Output = T>) -> T {
    match tokio::time::timeout(PATIENCE, call).await {
        Ok(result) => result,
        Err(_) => panic!("{what} timed out after {PATIENCE:?}"),
    }
}
