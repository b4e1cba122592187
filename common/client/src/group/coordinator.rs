//! Connection to a group or transaction coordinator.

use std::time::{Duration, Instant};

use parking_lot::Mutex;
use protocol::{ErrorCode, Request};

use crate::cluster::{CoordinatorType, Lane, Retry};
use crate::{Client, ClientError, Connection};

/// A cached coordinator with dedicated connections.
#[derive(Debug)]
pub(crate) struct Coordinator {
    pub(crate) client: Client,
    kind: CoordinatorType,
    /// The group's id, or the transactional id.
    pub(crate) group: String,
    lane: Lane,
    node: Mutex<Option<i32>>,
}

impl Coordinator {
    pub(crate) fn new(client: &Client, group: &str) -> Self {
        Self::with_type(client, CoordinatorType::Group, group)
    }

    /// Creates a handle to the coordinator of `id`.
    pub(crate) fn with_type(client: &Client, kind: CoordinatorType, id: &str) -> Self {
        Self {
            client: client.clone(),
            kind,
            group: id.to_owned(),
            lane: client.new_lane(),
            node: Mutex::new(None),
        }
    }

    /// Returns a connection, discovering the coordinator if necessary.
    pub(crate) async fn connection(&self) -> Result<Connection, ClientError> {
        let cached = *self.node.lock();
        let node = match cached {
            Some(node) => node,
            None => {
                let node = self.client.coordinator(self.kind, &self.group).await?;
                tracing::debug!(kind = ?self.kind, id = self.group, node, "found the coordinator");
                *self.node.lock() = Some(node);
                node
            }
        };
        let connection = self.client.connection(node, self.lane).await;
        if connection.is_err() {
            self.invalidate();
        }
        connection
    }

    /// Like [`Coordinator::connection`], with the caller's timeout.
    pub(crate) async fn connection_within(
        &self,
        timeout: Duration,
    ) -> Result<Connection, ClientError> {
        match tokio::time::timeout(timeout, self.connection()).await {
            Ok(connection) => connection,
            Err(_) => {
                self.invalidate();
                Err(ErrorCode::COORDINATOR_NOT_AVAILABLE.into())
            }
        }
    }

    /// Sends a request without retrying.
    pub(crate) async fn call<R: Request>(&self, request: &R) -> Result<R::Response, ClientError> {
        self.call_within(request, self.client.config().request_timeout()).await
    }

    /// Sends a request and decodes its response. Retries if either fails with a retriable error.
    pub(crate) async fn call_with_retries<R: Request, T>(
        &self,
        request: &R,
        decode: fn(R::Response) -> Result<T, ClientError>,
    ) -> Result<T, ClientError> {
        let mut retry = Retry::new(&self.client);
        loop {
            let error = match self.call(request).await.and_then(decode) {
                Ok(decoded) => return Ok(decoded),
                Err(error) => error,
            };
            if let Some(code) = error.code() {
                self.observe_error(code.0);
            }
            retry.backoff(error).await?;
        }
    }

    /// Sends a request once, with a timeout that includes coordinator discovery.
    pub(crate) async fn call_within<R: Request>(
        &self,
        request: &R,
        timeout: Duration,
    ) -> Result<R::Response, ClientError> {
        self.call_up_to(request, i16::MAX, timeout).await
    }

    /// Like [`Coordinator::call_within`], with a maximum version.
    pub(crate) async fn call_up_to<R: Request>(
        &self,
        request: &R,
        max_version: i16,
        timeout: Duration,
    ) -> Result<R::Response, ClientError> {
        let deadline = Instant::now() + timeout;
        let connection = self.connection_within(timeout).await?;
        let remaining = deadline.saturating_duration_since(Instant::now());
        let result = connection.call_up_to(request, max_version, remaining).await;
        if result.as_ref().is_err_and(crate::CallError::is_retriable) {
            self.invalidate();
        }
        Ok(result?)
    }

    /// Invalidates the cached coordinator.
    pub(crate) fn invalidate(&self) {
        *self.node.lock() = None;
    }

    /// Invalidates the cache if `code` indicates that the coordinator moved.
    pub(crate) fn observe_error(&self, code: i16) {
        if matches!(
            ErrorCode(code),
            ErrorCode::NOT_COORDINATOR | ErrorCode::COORDINATOR_NOT_AVAILABLE
        ) {
            self.invalidate();
        }
    }
}

impl Drop for Coordinator {
    fn drop(&mut self) {
        self.client.close_lane(self.lane);
    }
}
