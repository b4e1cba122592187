//! Asks coordinators, again and again for as long as that may help and the producer may wait.

use std::time::Duration;

use protocol::{ErrorCode, Request};

use super::error::TransactionError;
use super::machine::Protocol;
use super::verdict::{self, Call, Verdict};
use super::{Context, Shared};
use crate::ClientError;
use crate::cluster::Retry;
use crate::group::coordinator::Coordinator;

/// A request, how it is sent, and where its answer says what went wrong.
pub(super) struct Question<'a, R: Request> {
    pub(super) call: Call,
    /// The method of the producer that needs the answer.
    pub(super) method: &'static str,
    pub(super) request: &'a R,
    pub(super) max_version: i16,
    pub(super) code: fn(&R::Response) -> i16,
}

impl Context {
    /// Which protocol the cluster speaks now.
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

    /// Asks until there is an answer that another try would not change. What ends the transaction, or the producer, is noted in
    /// the machine.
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
                // The transaction before has yet to end everywhere.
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
        // The first identity may be asked for again, when whatever was wrong has been put right.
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

/// What cannot be put into the transaction in time is missing in it: it must not be committed.
pub(super) fn abortable(error: TransactionError) -> TransactionError {
    match error {
        TransactionError::Unfinished { last, .. } => TransactionError::Abortable(last.into()),
        error => error,
    }
}
