//! Trying again: pauses that grow, until an operation's time is up.

use std::time::{Duration, Instant};

use crate::{Client, ClientError};

/// The tries of one operation.
#[derive(Debug)]
pub(crate) struct Retry<'a> {
    client: &'a Client,
    deadline: Instant,
    attempt: u32,
}

impl<'a> Retry<'a> {
    /// An operation that begins now and may take the client's `retry_timeout_ms`.
    pub(crate) fn new(client: &'a Client) -> Self {
        Self::within(client, client.config().retry_timeout())
    }

    /// An operation with a time limit of its own.
    pub(crate) fn within(client: &'a Client, limit: Duration) -> Self {
        Self { client, deadline: Instant::now() + limit, attempt: 0 }
    }

    /// How long the operation may still take.
    pub(crate) fn time_left(&self) -> Duration {
        self.deadline.saturating_duration_since(Instant::now())
    }

    /// Pauses before the next try; gives the error back when it is final or the time is up.
    pub(crate) async fn again(&mut self, error: ClientError) -> Result<(), ClientError> {
        if error.is_retriable() { self.again_later(error).await } else { Err(error) }
    }

    /// As [`Retry::again`], for an error that is final in general, but not here.
    pub(crate) async fn again_later(&mut self, error: ClientError) -> Result<(), ClientError> {
        self.again_after(error, self.client.config().backoff(self.attempt)).await
    }

    /// As [`Retry::again_later`], where a short wait is usual.
    pub(crate) async fn again_soon(&mut self, error: ClientError) -> Result<(), ClientError> {
        self.again_after(error, self.client.config().backoff(self.attempt) / 5).await
    }

    async fn again_after(
        &mut self,
        error: ClientError,
        pause: Duration,
    ) -> Result<(), ClientError> {
        if Instant::now() + pause > self.deadline {
            return Err(error);
        }
        tracing::debug!(%error, attempt = self.attempt, "trying again");
        self.attempt += 1;
        tokio::time::sleep(pause).await;
        Ok(())
    }
}
