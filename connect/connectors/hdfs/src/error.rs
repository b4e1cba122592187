//! [`Failure`]: what went wrong, by what the task does about it.

use connect_api::ConnectError;
use connect_file_formats::FileError;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Failure {
    /// The same call may work later.
    #[error("{0}")]
    Passing(String),
    /// What the task holds is of no use. It has to start again, and read from Kafka what is not in
    /// committed files.
    #[error("{0}; the task restarts after the committed files")]
    Restart(String),
    /// A person has to act.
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
