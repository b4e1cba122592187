//! Defining and reading configuration keys.

#![allow(deprecated, reason = "implements the deprecated `Problem`")]

use connect_api::config::ConfigProblem;
pub use connect_api::config::keys::{flag, number, optional, text};
pub use connect_api::config::{Values, choose};

/// The largest count or number of milliseconds, as in Java's `int`.
pub const MAX_NUMBER: i64 = i32::MAX as i64;

/// An invalid configuration key and its error.
#[deprecated(since = "0.2.0", note = "use `connect_api::config::ConfigProblem`")]
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{key}: {message}")]
pub struct Problem {
    pub key: String,
    pub message: String,
}

impl Problem {
    pub fn new(key: &str, message: impl ToString) -> Problem {
        Problem { key: key.to_owned(), message: message.to_string() }
    }

    /// Converts a result to the return type of `validate` and `validate_live`.
    pub fn list<T>(checked: Result<T, Problem>) -> Vec<(String, String)> {
        checked.err().map(|problem| (problem.key, problem.message)).into_iter().collect()
    }
}

impl From<Problem> for connect_api::ConnectError {
    fn from(problem: Problem) -> Self {
        Self::fatal(problem.to_string())
    }
}

impl From<ConfigProblem> for Problem {
    fn from(ConfigProblem { key, message }: ConfigProblem) -> Self {
        // `Display` names the key already.
        let reason = message.strip_prefix(&ConfigProblem::invalid(&key, "").message);
        Problem::new(&key, reason.unwrap_or(&message))
    }
}
