//! [`SinkError`]: errors, classified by how the task handles them.

use connect_api::ConnectError;
use connect_file_formats::FileError;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum SinkError {
    /// Retriable.
    #[error("{0}")]
    Retriable(String),
    /// The task must discard its state and reread uncommitted records from Kafka.
    #[error("{0}; the task restarts after the committed files")]
    Restart(String),
    /// Requires user intervention.
    #[error("{0}")]
    Fatal(String),
}

impl From<SinkError> for ConnectError {
    fn from(error: SinkError) -> ConnectError {
        match error {
            SinkError::Fatal(message) => ConnectError::Fatal(message),
            other => ConnectError::retriable(other.to_string()),
        }
    }
}

impl From<FileError> for SinkError {
    fn from(error: FileError) -> SinkError {
        SinkError::Fatal(error.to_string())
    }
}
