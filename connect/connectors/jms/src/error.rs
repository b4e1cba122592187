//! Broker errors, classified by how the connectors handle them.

use std::time::Duration;

use connect_api::{ConnectError, DataError};

/// An error with a user-facing message that contains no password.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Failure {
    /// Caused by one message. Not retriable.
    #[error("{0}")]
    Message(String),
    /// Any other error, such as a lost connection, full queue or failed login. Retriable.
    #[error("{0}")]
    Passing(String),
}

impl Failure {
    /// Wraps an error as retriable, prefixed with the attempted action.
    pub(crate) fn to<E: std::fmt::Display>(what: &'static str) -> impl Fn(E) -> Failure {
        move |error| Failure::Passing(format!("failed to {what}: {error}"))
    }
}

impl From<std::io::Error> for Failure {
    fn from(error: std::io::Error) -> Self {
        Failure::Passing(format!("the connection to the JMS broker is lost: {error}"))
    }
}

impl From<Failure> for ConnectError {
    fn from(failure: Failure) -> Self {
        match failure {
            Failure::Message(text) => DataError::new(text).into(),
            Failure::Passing(text) => ConnectError::retriable(text),
        }
    }
}

/// Gives a call to the broker a deadline.
pub(crate) async fn within<T>(
    time: Duration,
    call: impl Future<Output = Result<T, Failure>>,
) -> Result<T, Failure> {
    let late = || format!("the JMS broker has not answered within {} s", time.as_secs());
    tokio::time::timeout(time, call).await.unwrap_or_else(|_| Err(Failure::Passing(late())))
}
