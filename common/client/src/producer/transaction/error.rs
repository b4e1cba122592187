//! [`TransactionError`].

use crate::{ClientError, ProduceError};

/// What a transaction failed by.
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

/// Why a call of a transactional producer failed. Each kind asks something else of the caller.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum TransactionError {
    /// Another producer has begun with the same transactional id, or the coordinator has aborted a transaction that took longer
    /// than its timeout. Nothing that this producer does counts any more: close it.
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
    /// The time is up, and whether the call has had its effect is not known: call the same method again.
    #[error("{call} is not finished within {waited_ms} ms and must be called again: {last}")]
    Unfinished {
        /// The method.
        call: &'static str,
        /// How long it has tried.
        waited_ms: u32,
        /// What went wrong last.
        last: ClientError,
    },
    /// The method cannot be called now.
    #[error("{call} cannot be called {when}")]
    OutOfOrder {
        /// The method.
        call: &'static str,
        /// What the producer is doing.
        when: &'static str,
    },
}

impl TransactionError {
    /// Whether the producer has to be closed.
    pub fn is_fatal(&self) -> bool {
        matches!(self, Self::Fenced(_) | Self::Fatal(_))
    }

    /// Whether [`crate::TransactionalProducer::abort_transaction`] makes the producer usable again.
    pub fn is_abortable(&self) -> bool {
        matches!(self, Self::Abortable(_))
    }

    /// Whether the same method has to be called again.
    pub fn is_retriable(&self) -> bool {
        matches!(self, Self::Unfinished { .. })
    }
}

impl From<ProduceError> for TransactionCause {
    fn from(error: ProduceError) -> Self {
        Self::Produce(Box::new(error))
    }
}
