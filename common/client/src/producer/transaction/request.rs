//! Coordinator requests, retried until the producer's timeout.

use std::time::Duration;

use protocol::{ErrorCode, Request};

use super::classify::{self, ErrorAction, RequestKind};
use super::error::TransactionError;
use super::machine::Protocol;
use super::{Context, Shared};
use crate::ClientError;
use crate::cluster::Retry;
use crate::group::coordinator::Coordinator;

/// A request, its send options and the accessor for its error code.
pub(super) struct CoordinatorRequest<'a, R: Request> {
    pub(super) call: RequestKind,
    /// Name of the calling producer method.
    pub(super) method: &'static str,
    pub(super) request: &'a R,
    pub(super) max_version: i16,
    pub(super) code: fn(&R::Response) -> i16,
}

impl Context {
    /// Returns the cluster's current transaction protocol.
    pub(super) async fn protocol(
        &self,
        shared: &Shared,
        method: &'static str,
    ) -> Result<Protocol, TransactionError> {
        let mut retry = Retry::within(&shared.client, max_block(shared));
        loop {
            let error = match self.coordinator.connection_within(retry.time_left()).await {
                Ok(connection) => {
                    return Ok(Protocol::from_level(
                        connection.feature_level("transaction.version"),
                    ));
                }
                Err(error) => error,
            };
            if !error.is_retriable() {
                return Err(TransactionError::Fatal(error.into()));
            }
            retry.backoff(error).await.map_err(|last| unfinished(shared, method, last))?;
        }
    }

    /// Retries until success or a non-retriable error. Records abortable and fatal errors in the
    /// state machine.
    pub(super) async fn send_with_retries<R: Request>(
        &self,
        shared: &Shared,
        coordinator: &Coordinator,
        coordinator_request: CoordinatorRequest<'_, R>,
    ) -> Result<R::Response, TransactionError> {
        let mut retry = Retry::within(&shared.client, max_block(shared));
        let CoordinatorRequest { call, method, request, max_version, code } = coordinator_request;
        loop {
            let limit = retry.time_left().min(shared.client.config().request_timeout());
            let error = match coordinator.call_up_to(request, max_version, limit).await {
                Ok(response) => match ErrorCode(code(&response)).ok() {
                    Ok(()) => return Ok(response),
                    Err(code) => {
                        coordinator.observe_error(code.0);
                        ClientError::from(code)
                    }
                },
                Err(error) => error,
            };
            let action = match error.code() {
                Some(code) => classify::response_error(call, code),
                None if error.is_retriable() => ErrorAction::Retry,
                None => ErrorAction::Fatal,
            };
            let backoff_result = match action {
                // The previous transaction is still completing.
                ErrorAction::Retry if error.code() == Some(ErrorCode::CONCURRENT_TRANSACTIONS) => {
                    retry.short_backoff(error).await
                }
                ErrorAction::Retry => retry.backoff(error).await,
                action => return Err(self.record_failure(shared, call, action, error)),
            };
            backoff_result.map_err(|last| unfinished(shared, method, last))?;
        }
    }

    fn record_failure(
        &self,
        shared: &Shared,
        call: RequestKind,
        action: ErrorAction,
        cause: ClientError,
    ) -> TransactionError {
        let error = match action {
            ErrorAction::Fenced => TransactionError::Fenced(self.config.transactional_id.clone()),
            ErrorAction::Fatal => TransactionError::Fatal(cause.into()),
            ErrorAction::Abort | ErrorAction::Retry => TransactionError::Abortable(cause.into()),
        };
        // Initialization may be retried once the cause is fixed.
        if call != RequestKind::Init || action == ErrorAction::Fenced {
            shared.with_transaction(self, |transaction| transaction.fail(error.clone()));
        }
        error
    }
}

fn max_block(shared: &Shared) -> Duration {
    Duration::from_millis(shared.config.max_block_ms.into())
}

fn unfinished(shared: &Shared, call: &'static str, last: ClientError) -> TransactionError {
    TransactionError::Unfinished { call, waited_ms: shared.config.max_block_ms, last }
}

/// Makes a timeout abortable, because an incomplete transaction must not commit.
pub(super) fn abortable(error: TransactionError) -> TransactionError {
    match error {
        TransactionError::Unfinished { last, .. } => TransactionError::Abortable(last.into()),
        error => error,
    }
}
