//! The error of processors and their stores.

use crate::cel::EvalError;
use crate::store::StoreError;
use crate::{FormatError, SerdeError};

/// An error processing a record.
#[derive(Debug, thiserror::Error)]
pub enum ProcessError {
    /// The record is invalid. It goes to the error handler, and processing continues.
    #[error("{0}")]
    Record(String),
    /// The state store failed. The task cannot continue.
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl From<SerdeError> for ProcessError {
    fn from(error: SerdeError) -> ProcessError {
        ProcessError::Record(error.to_string())
    }
}

impl From<FormatError> for ProcessError {
    fn from(error: FormatError) -> ProcessError {
        ProcessError::Record(error.to_string())
    }
}

impl From<EvalError> for ProcessError {
    fn from(error: EvalError) -> ProcessError {
        ProcessError::Record(error.to_string())
    }
}
