//! [`Failure`]: errors, classified by how the task handles them.

use connect_api::ConnectError;
use connect_file_formats::FileError;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Failure {
    /// Retriable.
    #[error("{0}")]
    Passing(String),
    /// The task must discard its state and reread uncommitted records from Kafka.
    #[error("{0}; the task restarts after the committed files")]
    Restart(String),
    /// Requires user intervention.
    #[error("{0}")]
    Fatal(String),
}

impl From<Failure> for ConnectError {
    fn from(failure: Failure) -> ConnectError {
        match failure {
            Failure::Fatal(message) => ConnectError::Fatal(message),
            other => ConnectError::retriable(other.to_string()),
        }
    }
}

impl From<FileError> for Failure {
    fn from(error: FileError) -> Failure {
        Failure::Fatal(error.to_string())
    }
}
