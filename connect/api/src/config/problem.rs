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
    /// A problem with the value of a key, in a sentence that names the key.
    pub fn invalid(key: &str, why: impl std::fmt::Display) -> ConfigProblem {
        let message = format!("Invalid value for configuration {key}: {why}");
        ConfigProblem { key: key.to_owned(), message }
    }

    /// The first problem as the reason why a connector or task cannot start.
    pub fn first(problems: Vec<ConfigProblem>) -> ConnectError {
        let problem = problems.into_iter().next();
        ConnectError::fatal(problem.map(|problem| problem.message).unwrap_or_default())
    }
}
