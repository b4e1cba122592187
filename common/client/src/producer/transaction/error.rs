//! [`TransactionError`].

use crate::{ClientError, ProduceError};

/// Cause of a transaction failure.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum TransactionCause {
    /// A record was not written.
    #[error(transparent)]
    Produce(#[from] Box<ProduceError>),
    /// A request of the transaction failed.
    #[error(transparent)]
    Client(#[from] ClientError),
}

/// Error of a transactional producer. Each variant needs different handling.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum TransactionError {
    /// Another producer took the transactional id, or the transaction timed out. Close this
    /// producer.
    #[error(
        "another producer has taken over transactional id {0}, or the transaction has timed out"
    )]
    Fenced(String),
    /// The producer can write no more transactions: close it.
    #[error("no more transactions are possible: {0}")]
    Fatal(TransactionCause),
    /// The transaction cannot be committed: abort it. Then the next one can begin.
    #[error("the transaction must be aborted: {0}")]
    Abortable(TransactionCause),
    /// The call timed out with an unknown outcome. Retry the same method.
    #[error("{call} is not finished within {waited_ms} ms and must be called again: {last}")]
    Unfinished {
        /// The method.
        call: &'static str,
        /// Time spent retrying.
        waited_ms: u32,
        /// The last error.
        last: ClientError,
    },
    /// The method cannot be called now.
    #[error("{call} cannot be called {when}")]
    OutOfOrder {
        /// The method.
        call: &'static str,
        /// The producer's current state.
        when: &'static str,
    },
}

impl TransactionError {
    /// Returns whether the producer must be closed.
    pub fn is_fatal(&self) -> bool {
        matches!(self, Self::Fenced(_) | Self::Fatal(_))
    }

    /// Returns whether [`crate::TransactionalProducer::abort_transaction`] recovers the producer.
    pub fn is_abortable(&self) -> bool {
        matches!(self, Self::Abortable(_))
    }

    /// Returns whether the same method must be retried.
    pub fn is_retriable(&self) -> bool {
        matches!(self, Self::Unfinished { .. })
    }
}

impl From<ProduceError> for TransactionCause {
    fn from(error: ProduceError) -> Self {
        Self::Produce(Box::new(error))
    }
}
