//! Failures of requests to a cluster.

use std::fmt::Display;

use client::{ClientError, ConsumeError, ProduceError};
use connect_api::ConnectError;

/// A retriable error.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ClusterError {
    #[error("cannot {action}: {error}")]
    Request { action: String, error: Box<ConsumeError> },
    #[error("cannot {0}: the cluster has not answered in time")]
    Timeout(String),
    #[error("cannot write to the topic of offset syncs: {0}")]
    Claim(#[from] Box<ProduceError>),
    #[error("cannot start a thread: {0}")]
    Thread(#[from] std::io::Error),
}

impl From<ClusterError> for ConnectError {
    fn from(error: ClusterError) -> ConnectError {
        ConnectError::Retriable(error.to_string())
    }
}

pub(crate) trait ErrorContext<T> {
    /// Adds the failed action to the error, whose message then starts with "cannot `action`".
    fn context(self, action: impl Display) -> Result<T, ClusterError>;
}

impl<T> ErrorContext<T> for Result<T, ConsumeError> {
    fn context(self, action: impl Display) -> Result<T, ClusterError> {
        self.map_err(|error| ClusterError::Request {
            action: action.to_string(),
            error: error.into(),
        })
    }
}

impl<T> ErrorContext<T> for Result<T, ClientError> {
    fn context(self, action: impl Display) -> Result<T, ClusterError> {
        self.map_err(ConsumeError::from).context(action)
    }
}

/// Joins the first few messages into a note for a task's status, and counts the rest.
pub(crate) fn summary<S: AsRef<str>>(messages: impl IntoIterator<Item = S>) -> Option<String> {
    const MAX_LISTED: usize = 3;
    let mut messages = messages.into_iter();
    let mut listed: Vec<String> =
        messages.by_ref().take(MAX_LISTED).map(|message| message.as_ref().to_owned()).collect();
    match messages.count() {
        0 => {}
        more => listed.push(format!("{more} more are in the worker's log")),
    }
    (!listed.is_empty()).then(|| listed.join("; "))
}
