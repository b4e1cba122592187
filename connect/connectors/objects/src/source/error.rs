//! Errors that interrupt reading a file.

use connect_api::ConnectError;
use connect_file_formats::FileError;

#[derive(Debug, thiserror::Error)]
pub(super) enum ReadError {
    /// The content is permanently unreadable.
    #[error("{0}")]
    Content(String),
    /// A store error. The task lists the directory again after a backoff. This also confirms
    /// deletions, since a starting store may report an existing file as missing.
    #[error("{0}")]
    Store(String),
    /// The object is unreadable until it is restored.
    #[error("{0} is archived; restore it, or set behavior.on.error=log to skip it")]
    Archived(String),
    #[error(transparent)]
    Task(#[from] ConnectError),
}

impl From<FileError> for ReadError {
    fn from(error: FileError) -> ReadError {
        ReadError::Content(error.to_string())
    }
}
