//! What can go wrong with a database, grouped by what the connectors do about it.

/// A failure with its message for people, which has no password in it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Failure {
    /// The table is not there.
    #[error("{0}")]
    NoTable(String),
    /// One row is at fault: a value does not fit its column, or breaks a constraint.
    #[error("{0}")]
    Row(String),
    /// The configuration does not fit the database, so that trying again is of no use.
    #[error("{0}")]
    Config(String),
    /// Anything else, such as a lost connection, a deadlock or a missing privilege: it may pass.
    #[error("{0}")]
    Passing(String),
}

impl Failure {
    /// The same failure, with what was tried before its message.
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
