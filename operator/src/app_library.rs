//! What the operator asks of the Streams library, which it does not link: it knows no topologies.

use client::{Admin, ClientError};
use futures_util::future::BoxFuture;
use serde_json::Value;

use crate::config::AppProblem;

/// What only the Streams library knows of an application. Specs are given as JSON.
pub trait AppLibrary: Sync {
    /// A sentence for each part of the running version's state that the edited one abandons or begins anew.
    ///
    /// # Errors
    /// The steps that would misread their state.
    fn check_edit(&self, running: &Value, edited: &Value) -> Result<Vec<String>, Vec<AppProblem>>;

    /// Why workers would refuse the numbers of partitions that the application's topics have; empty if they would not. Its internal topics
    /// count only with `keeps_state`.
    fn check_partitions<'a>(
        &'a self,
        admin: &'a Admin,
        application_id: &'a str,
        spec: &'a Value,
        keeps_state: bool,
    ) -> BoxFuture<'a, Result<Vec<AppProblem>, ClientError>>;

    /// Deletes the internal topics of these versions of an application, and its offsets. It may be repeated.
    fn reset<'a>(
        &'a self,
        admin: &'a Admin,
        application_id: &'a str,
        versions: &'a [Value],
    ) -> BoxFuture<'a, Result<(), ResetFailure>>;
}

/// Why an application was not reset.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ResetFailure {
    /// It may work later: the group still has members, or no broker answers.
    #[error("{0}")]
    Later(String),
    /// Somebody must change something.
    #[error("{0}")]
    Refused(String),
}
