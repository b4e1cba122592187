//! Failures of requests to a cluster.

use std::fmt::Display;

use client::{ClientError, ConsumeError, ProduceError};
use connect_api::ConnectError;

/// A retriable error.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Failure {
    #[error("cannot {action}: {error}")]
    Request { action: String, error: Box<ConsumeError> },
    #[error("cannot {0}: the cluster has not answered in time")]
    Late(String),
    #[error("cannot write to the topic of offset syncs: {0}")]
    Claim(#[from] Box<ProduceError>),
    #[error("cannot start a thread: {0}")]
    Thread(#[from] std::io::Error),
}

impl From<Failure> for ConnectError {
    fn from(failure: Failure) -> ConnectError {
        ConnectError::Retriable(failure.to_string())
    }
}

pub(crate) trait During<T> {
    /// `action` follows the word "cannot".
    fn during(self, action: impl Display) -> Result<T, Failure>;
}

impl<T> During<T> for Result<T, ConsumeError> {
    fn during(self, action: impl Display) -> Result<T, Failure> {
        self.map_err(|error| Failure::Request { action: action.to_string(), error: error.into() })
    }
}

impl<T> During<T> for Result<T, ClientError> {
    fn during(self, action: impl Display) -> Result<T, Failure> {
        self.map_err(ConsumeError::from).during(action)
    }
}

/// A note for a task's status, of the first few of many sentences.
pub(crate) fn summary<S: AsRef<str>>(sentences: impl IntoIterator<Item = S>) -> Option<String> {
    const SHOWN: usize = 3;
    let mut sentences = sentences.into_iter();
    let mut shown: Vec<String> =
        sentences.by_ref().take(SHOWN).map(|it| it.as_ref().to_owned()).collect();
    match sentences.count() {
        0 => {}
        more => shown.push(format!("{more} more are in the worker's log")),
    }
    (!shown.is_empty()).then(|| shown.join("; "))
}
