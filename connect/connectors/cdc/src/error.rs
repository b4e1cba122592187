//! Errors, classified by how the reader handles them.

use std::time::Duration;

/// Timeout for short server operations.
pub(crate) const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);

/// Timeout for a snapshot's next row, a lock, or the transactions that block a new slot.
pub(crate) const LONG_OPERATION_TIMEOUT: Duration = Duration::from_secs(3600);

/// The remedy if the log cannot be read from the stored offset.
pub(crate) const START_AFRESH: &str = "stop the connector and reset its offsets, with \
    snapshot.mode=initial, to take a new snapshot; a snapshot has no deletes, so also use new \
    topics, app state and sink tables, or deleted rows remain";

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum CdcError {
    /// A retriable error, such as a lost connection or missing privilege. The reader reconnects.
    #[error("{0}")]
    Retriable(String),
    /// The server no longer has the changes that come next.
    #[error("{0}, so changes may be missing; {START_AFRESH}")]
    LogGap(String),
    #[error("{0}")]
    Fatal(String),
}

impl CdcError {
    /// Creates a retriable server error. Omits the message of a data exception, which can quote a
    /// row.
    pub(crate) fn server(state: &str, message: String) -> CdcError {
        const INVALID_PARAMETER: &str = "22023";
        if state.starts_with("22") && state != INVALID_PARAMETER {
            return CdcError::Retriable(format!(
                "a value is invalid for its type (SQLSTATE {state}); check the filter or query"
            ));
        }
        CdcError::Retriable(message)
    }

    /// Creates the error for a protocol violation by the server.
    pub(crate) fn malformed(what: &str) -> CdcError {
        CdcError::Fatal(format!("the server has sent {what} that cannot be read"))
    }
}

impl From<std::io::Error> for CdcError {
    fn from(error: std::io::Error) -> CdcError {
        CdcError::Retriable(error.to_string())
    }
}

impl From<connect_api::DataError> for CdcError {
    fn from(error: connect_api::DataError) -> CdcError {
        CdcError::Fatal(format!("a row does not fit its schema: {error}"))
    }
}

pub(crate) async fn with_timeout<T, E: Into<CdcError>>(
    timeout: Duration,
    call: impl Future<Output = Result<T, E>>,
) -> Result<T, CdcError> {
    tokio::time::timeout(timeout, call)
        .await
        .map_err(|_| timeout_error(timeout))?
        .map_err(Into::into)
}

pub(crate) fn timeout_error(timeout: Duration) -> CdcError {
    CdcError::Retriable(format!("the server did not respond within {timeout:?}"))
}
