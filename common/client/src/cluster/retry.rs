//! Retries with exponential backoff and a deadline.

use std::time::{Duration, Instant};

use crate::{Client, ClientError};

/// Retry state of one operation.
#[derive(Debug)]
pub(crate) struct Retry<'a> {
    client: &'a Client,
    deadline: Instant,
    attempt: u32,
}

impl<'a> Retry<'a> {
    /// Starts an operation limited to the client's `retry_timeout_ms`.
    pub(crate) fn new(client: &'a Client) -> Self {
        Self::within(client, client.config().retry_timeout())
    }

    /// Starts an operation with a custom timeout.
    pub(crate) fn within(client: &'a Client, timeout: Duration) -> Self {
        Self { client, deadline: Instant::now() + timeout, attempt: 0 }
    }

    pub(crate) fn time_left(&self) -> Duration {
        self.deadline.saturating_duration_since(Instant::now())
    }

    /// Backs off before a retry. Returns `error` if it is fatal or the deadline has passed.
    pub(crate) async fn backoff(&mut self, error: ClientError) -> Result<(), ClientError> {
        if error.is_retriable() { self.force_backoff(error).await } else { Err(error) }
    }

    /// Like [`Retry::backoff`], but also retries a normally fatal error.
    pub(crate) async fn force_backoff(&mut self, error: ClientError) -> Result<(), ClientError> {
        self.sleep_or_fail(error, self.client.config().backoff(self.attempt)).await
    }

    /// Like [`Retry::force_backoff`], with a shorter backoff.
    pub(crate) async fn short_backoff(&mut self, error: ClientError) -> Result<(), ClientError> {
        self.sleep_or_fail(error, self.client.config().backoff(self.attempt) / 5).await
    }

    async fn sleep_or_fail(
        &mut self,
        error: ClientError,
        delay: Duration,
    ) -> Result<(), ClientError> {
        if Instant::now() + delay > self.deadline {
            return Err(error);
        }
        tracing::debug!(%error, attempt = self.attempt, "trying again");
        self.attempt += 1;
        tokio::time::sleep(delay).await;
        Ok(())
    }
}
