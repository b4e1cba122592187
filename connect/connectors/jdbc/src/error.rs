//! Database errors, classified by how the connectors handle them.

/// An error with a user-facing message that contains no password.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Failure {
    #[error("{0}")]
    NoTable(String),
    /// One row is at fault: a value does not fit its column, or breaks a constraint.
    #[error("{0}")]
    Row(String),
    /// The configuration does not match the database. Not retriable.
    #[error("{0}")]
    Config(String),
    /// Any other error, such as a lost connection, deadlock or missing privilege. Retriable.
    #[error("{0}")]
    Passing(String),
}

impl Failure {
    /// Prefixes the message with the attempted action.
    pub(crate) fn during(mut self, what: impl std::fmt::Display) -> Failure {
        *self.message() = format!("failed to {what}: {self}");
        self
    }

    pub(crate) fn message(&mut self) -> &mut String {
        let (Failure::NoTable(message)
        | Failure::Row(message)
        | Failure::Config(message)
        | Failure::Passing(message)) = self;
        message
    }
}
