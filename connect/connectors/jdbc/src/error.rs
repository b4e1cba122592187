//! Database errors, classified by how the connectors handle them.

use connect_api::DataError;

/// An error with a user-facing message that contains no password.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum DbError {
    #[error("{0}")]
    NoTable(String),
    /// One row is at fault: a value does not fit its column, or breaks a constraint.
    #[error("{0}")]
    Row(String),
    /// Like `Row`, with a server message in `detail` that can quote the row.
    #[error("{message}")]
    Value { message: String, detail: String },
    /// The configuration does not match the database. Not retriable.
    #[error("{0}")]
    Config(String),
    /// Any other error, such as a lost connection, deadlock or missing privilege. Retriable.
    #[error("{0}")]
    Retriable(String),
}

impl DbError {
    /// Describes a rejected value by its SQLSTATE.
    pub(crate) fn value(state: &str, detail: String) -> DbError {
        let cause = match state.get(..2) {
            Some("22" | "HY") => "a value is invalid or out of range for its type",
            Some("23") => "a row has a duplicate key or violates another constraint",
            _ => "a trigger or function rejected a row",
        };
        DbError::Value { message: format!("{cause} (SQLSTATE {state})"), detail }
    }

    /// Returns the error for the record, or `self` if no record is at fault.
    pub(crate) fn into_data_error(self) -> Result<DataError, DbError> {
        match self {
            DbError::Row(message) => Ok(DataError::new(message)),
            DbError::Value { message, detail } => Ok(DataError::new(message).with_detail(detail)),
            other => Err(other),
        }
    }

    /// Replaces a message that can quote a parameter of a lookup with the server's error `code`.
    pub(crate) fn redacted(self, code: Option<String>) -> DbError {
        if matches!(self, DbError::Row(_) | DbError::Value { .. }) {
            return self;
        }
        let cause = match code {
            Some(code) => format!("failed with {code}"),
            None => "failed or lost its connection".to_owned(),
        };
        DbError::Retriable(format!("the query {cause}: see the database's log"))
    }

    /// Prefixes the message with the attempted action.
    pub(crate) fn context(mut self, what: impl std::fmt::Display) -> DbError {
        *self.message() = format!("failed to {what}: {self}");
        self
    }

    pub(crate) fn message(&mut self) -> &mut String {
        let (DbError::NoTable(message)
        | DbError::Row(message)
        | DbError::Value { message, .. }
        | DbError::Config(message)
        | DbError::Retriable(message)) = self;
        message
    }
}
