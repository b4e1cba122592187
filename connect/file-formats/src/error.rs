//! [`FileError`].

use connect_api::ConnectError;

/// An error reading or writing a file. Retrying with the same bytes gives the same error.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FileError {
    /// The file is malformed.
    #[error("the file is damaged or of another format: {0}")]
    Damaged(String),
    /// The file may be valid, but it uses something that is not supported or exceeds a limit.
    #[error("the file cannot be read: {0}")]
    Unsupported(String),
    #[error("the file cannot be written: {0}")]
    Unwritable(String),
}

impl FileError {
    pub(crate) fn damaged(reason: impl ToString) -> FileError {
        FileError::Damaged(reason.to_string())
    }

    pub(crate) fn unwritable(reason: impl ToString) -> FileError {
        FileError::Unwritable(reason.to_string())
    }

    pub(crate) fn too_large(what: &str, limit: usize) -> FileError {
        FileError::Unsupported(format!("{what} is larger than {} MiB", limit >> 20))
    }
}

impl From<FileError> for ConnectError {
    fn from(error: FileError) -> ConnectError {
        ConnectError::fatal(error.to_string())
    }
}
