//! Runs cluster requests from a connector's synchronous methods.

use std::time::Duration;

use crate::error::ClusterError;

pub(crate) fn runtime() -> std::io::Result<tokio::runtime::Runtime> {
    tokio::runtime::Builder::new_current_thread().enable_all().build()
}

/// Uses a dedicated thread, since the caller may or may not be inside a runtime.
pub(crate) fn block_on(
    action: &str,
    timeout: Duration,
    future: impl Future<Output = Result<(), ClusterError>> + Send,
) -> Result<(), ClusterError> {
    let timed_out = || Err(ClusterError::Timeout(action.to_owned()));
    let run = || {
        let runtime = runtime()?;
        let result = runtime.block_on(async { tokio::time::timeout(timeout, future).await });
        runtime.shutdown_background();
        result.unwrap_or_else(|_| timed_out())
    };
    std::thread::scope(|scope| {
        std::thread::Builder::new().spawn_scoped(scope, run)?.join().unwrap_or_else(|_| timed_out())
    })
}
