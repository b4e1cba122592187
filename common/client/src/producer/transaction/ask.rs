//! Coordinator requests, retried until the producer's timeout.

use std::time::Duration;

use protocol::{ErrorCode, Request};

use super::error::TransactionError;
use super::machine::Protocol;
use super::verdict::{self, Call, Verdict};
use super::{Context, Shared};
use crate::ClientError;
use crate::cluster::Retry;
use crate::group::coordinator::Coordinator;

/// A request, its send options and the accessor for its error code.
pub(super) struct Question<'a, R: Request> {
    pub(super) call: Call,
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
                    return Ok(Protocol::of_level(connection.feature_level("transaction.version")));
                }
                Err(error) => error,
            };
            if !error.is_retriable() {
                return Err(TransactionError::Fatal(error.into()));
            }
            retry.again(error).await.map_err(|last| unfinished(shared, method, last))?;
        }
    }

    /// Retries until success or a non-retriable error. Records abortable and fatal errors in the
    /// state machine.
    pub(super) async fn ask<R: Request>(
        &self,
        shared: &Shared,
        coordinator: &Coordinator,
        question: Question<'_, R>,
    ) -> Result<R::Response, TransactionError> {
        let mut retry = Retry::within(&shared.client, max_block(shared));
        let Question { call, method, request, max_version, code } = question;
        loop {
            let limit = retry.time_left().min(shared.client.config().request_timeout());
            let error = match coordinator.call_up_to(request, max_version, limit).await {
                Ok(response) => match ErrorCode(code(&response)).ok() {
                    Ok(()) => return Ok(response),
                    Err(code) => {
                        coordinator.note(code.0);
                        ClientError::from(code)
                    }
                },
                Err(error) => error,
            };
            let verdict = match error.code() {
                Some(code) => verdict::of_answer(call, code),
                None if error.is_retriable() => Verdict::Again,
                None => Verdict::Fatal,
            };
            let waited = match verdict {
                // The previous transaction is still completing.
                Verdict::Again if error.code() == Some(ErrorCode::CONCURRENT_TRANSACTIONS) => {
                    retry.again_soon(error).await
                }
                Verdict::Again => retry.again(error).await,
                verdict => return Err(self.failed(shared, call, verdict, error)),
            };
            waited.map_err(|last| unfinished(shared, method, last))?;
        }
    }

    fn failed(
        &self,
        shared: &Shared,
        call: Call,
        verdict: Verdict,
        cause: ClientError,
    ) -> TransactionError {
        let error = match verdict {
            Verdict::Fenced => TransactionError::Fenced(self.config.transactional_id.clone()),
            Verdict::Fatal => TransactionError::Fatal(cause.into()),
            Verdict::Abort | Verdict::Again => TransactionError::Abortable(cause.into()),
        };
        // Initialization may be retried once the cause is fixed.
        if call != Call::Init || verdict == Verdict::Fenced {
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
