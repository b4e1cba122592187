//! [`ConfigProblem`].

use serde::Serialize;

use crate::ConnectError;

/// A problem with one key of a configuration. An empty key stands for the configuration as a whole.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ConfigProblem {
    pub key: String,
    pub message: String,
}

impl ConfigProblem {
    /// Creates a problem for an invalid value. The message names the key.
    pub fn invalid(key: &str, why: impl std::fmt::Display) -> ConfigProblem {
        let message = format!("Invalid value for configuration {key}: {why}");
        ConfigProblem { key: key.to_owned(), message }
    }

    /// Converts the result of a check into the return value of [`crate::Connector::validate`].
    pub fn list<T>(checked: Result<T, ConfigProblem>) -> Vec<(String, String)> {
        checked.err().map(|problem| (problem.key, problem.message)).into_iter().collect()
    }

    /// Converts the first problem to a startup error.
    pub fn first(problems: Vec<ConfigProblem>) -> ConnectError {
        let problem = problems.into_iter().next();
        ConnectError::fatal(problem.map_or_default(|problem| problem.message))
    }
}

impl From<ConfigProblem> for ConnectError {
    fn from(problem: ConfigProblem) -> Self {
        ConnectError::Fatal(problem.message)
    }
}
