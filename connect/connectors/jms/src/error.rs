//! What can go wrong with a broker, grouped by what the connectors do about it.

use std::time::Duration;

use connect_api::{ConnectError, DataError};

/// A failure with its text for people, which has no password in it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Failure {
    /// One message is at fault, so that trying it again is of no use.
    #[error("{0}")]
    Message(String),
    /// Anything else, such as a lost connection, a full queue or a refused login: it may pass.
    #[error("{0}")]
    Passing(String),
}

impl Failure {
    /// Makes a failure that may pass of an error, with what was tried before it.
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
