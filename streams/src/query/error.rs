//! Query errors.

use super::{MAX_QUERIES, TIMEOUT};

/// A query error. Partial results are never returned.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
#[non_exhaustive]
pub enum QueryError {
    #[error("the app has no queryable store `{0}`")]
    UnknownStore(String),
    /// The query is invalid for this store.
    #[error("{0}")]
    Invalid(String),
    /// A partition is being restored or moved, or its worker cannot be reached.
    #[error("{0}")]
    Unavailable(String),
    #[error("the worker is busy with {MAX_QUERIES} other queries")]
    Busy,
    #[error("the query took more than {} s", TIMEOUT.as_secs())]
    Timeout,
    /// The store failed, or a row has an unexpected format or type.
    #[error("the store cannot be read: {0}")]
    Unreadable(String),
}

impl QueryError {
    /// Returns whether retrying the query may succeed.
    pub fn is_retriable(&self) -> bool {
        matches!(self, QueryError::Unavailable(_) | QueryError::Busy | QueryError::Timeout)
    }

    pub(super) fn unreadable(cause: impl ToString) -> QueryError {
        QueryError::Unreadable(cause.to_string())
    }
}
