//! Gives a request a deadline, and retries it while the cluster recovers.

use std::time::Duration;

use anyhow::anyhow;
use client::{ApiError, ClientError};
use tokio::time::{Instant, sleep, timeout_at};

/// Longer than a broker waits for an active controller.
pub(super) const READ_TIMEOUT: Duration = Duration::from_secs(30);
const BACKOFF: Duration = Duration::from_millis(250);

/// Repeats `attempt` after transient errors. After `timeout`, it cancels a running attempt and
/// returns the last error.
pub(super) async fn retry<T, F: Future<Output = anyhow::Result<T>>>(
    timeout: Duration,
    mut attempt: impl FnMut() -> F,
) -> anyhow::Result<T> {
    let deadline = Instant::now() + timeout;
    let mut last_error = anyhow!("no response");
    while Instant::now() < deadline {
        match timeout_at(deadline, attempt()).await {
            Ok(Err(error)) if is_transient(&error) => last_error = error,
            Ok(result) => return result,
            Err(_) => break,
        }
        sleep(BACKOFF).await;
    }
    Err(last_error.context(format!("timed out after {} s", timeout.as_secs())))
}

fn is_transient(error: &anyhow::Error) -> bool {
    error.downcast_ref::<ClientError>().is_some_and(ClientError::is_retriable)
        || error.downcast_ref::<ApiError>().is_some_and(|error| error.code.is_retriable())
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use protocol::ErrorCode;

    use super::*;

    #[tokio::test]
    async fn retries_only_transient_errors() {
        let denied = ApiError::new(ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
        let mut results: Vec<anyhow::Result<()>> = vec![
            Err(ClientError::UnknownBroker(1).into()),
            Err(anyhow::Error::new(ApiError::new(ErrorCode::NOT_CONTROLLER)).context("electing")),
            Err(denied.clone().into()),
        ];
        let error = retry(READ_TIMEOUT, || ready(results.remove(0))).await.unwrap_err();
        assert_eq!(error.downcast_ref::<ApiError>(), Some(&denied));
    }

    #[tokio::test]
    async fn cancels_a_request_without_a_response() {
        let result = retry(Duration::from_millis(1), pending::<anyhow::Result<()>>).await;
        assert_eq!(result.unwrap_err().root_cause().to_string(), "no response");
    }
}
