//! Broker errors, classified by how the connectors handle them.

use std::time::Duration;

use connect_api::{ConnectError, DataError};

/// An error with a user-facing message that contains no password.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum JmsError {
    /// Caused by one message. Not retriable.
    #[error("{0}")]
    Message(String),
    /// Any other error, such as a lost connection, full queue or failed login. Retriable.
    #[error("{0}")]
    Retriable(String),
}

impl JmsError {
    /// Wraps an error as retriable, prefixed with the attempted action.
    pub(crate) fn context<E: std::fmt::Display>(what: &'static str) -> impl Fn(E) -> JmsError {
        move |error| JmsError::Retriable(format!("failed to {what}: {error}"))
    }
}

impl From<std::io::Error> for JmsError {
    fn from(error: std::io::Error) -> Self {
        JmsError::Retriable(format!("the connection to the JMS broker is lost: {error}"))
    }
}

impl From<JmsError> for ConnectError {
    fn from(error: JmsError) -> Self {
        match error {
            JmsError::Message(text) => DataError::new(text).into(),
            JmsError::Retriable(text) => ConnectError::retriable(text),
        }
    }
}

/// Gives a call to the broker a deadline.
pub(crate) async fn with_timeout<T>(
    timeout: Duration,
    call: impl Future<Output = Result<T, JmsError>>,
) -> Result<T, JmsError> {
    let timeout_message =
        || format!("the JMS broker has not answered within {} s", timeout.as_secs());
    tokio::time::timeout(timeout, call)
        .await
        .unwrap_or_else(|_| Err(JmsError::Retriable(timeout_message())))
}
