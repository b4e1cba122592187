//! The operator's interface to the Streams library, which it does not link.

use std::collections::BTreeSet;

use client::{Admin, Client, ClientError};
use crds::streams_app::resource::StreamsAppSpec;
use futures_util::future::BoxFuture;
use serde_json::Value;

use crate::config::AppProblem;

/// Topology-aware operations on an application. Specs are passed as JSON.
pub trait AppLibrary: Sync {
    /// Describes each part of the running state that the edit abandons or reinitializes.
    ///
    /// # Errors
    /// If any steps would misread their state.
    fn check_edit(&self, running: &Value, edited: &Value) -> Result<Vec<String>, Vec<AppProblem>>;

    /// Returns whether workers of different releases can run the application together.
    fn supports_rolling_upgrade(&self, _spec: &Value) -> bool {
        true
    }

    /// Returns the topics that `spec.sql` reads and writes. There are none if it does not parse.
    fn sql_topics(&self, _sql: &str) -> AppTopics {
        AppTopics::default()
    }

    /// Returns the partition count problems that workers would reject. Checks internal topics only
    /// with `keeps_state`.
    fn check_partitions<'a>(
        &'a self,
        admin: &'a Admin,
        application_id: &'a str,
        spec: &'a Value,
        keeps_state: bool,
    ) -> BoxFuture<'a, Result<Vec<AppProblem>, ClientError>>;

    /// Returns all problems that workers would find in the cluster. With `keeps_state`, that
    /// includes a rebuild whose input is gone.
    fn check_cluster<'a>(
        &'a self,
        client: &'a Client,
        application_id: &'a str,
        spec: &'a Value,
        keeps_state: bool,
    ) -> BoxFuture<'a, Result<Vec<AppProblem>, ClientError>> {
        Box::pin(async move {
            let admin = client.admin();
            self.check_partitions(&admin, application_id, spec, keeps_state).await
        })
    }

    /// Deletes the application's offsets and the internal topics of these versions. Idempotent.
    fn reset<'a>(
        &'a self,
        admin: &'a Admin,
        application_id: &'a str,
        versions: &'a [Value],
    ) -> BoxFuture<'a, Result<(), ResetFailure>>;
}

/// The topics that an application reads and writes, excluding internal ones.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AppTopics {
    /// The topics that it reads.
    pub inputs: BTreeSet<String>,
    /// The topics that it writes its results to.
    pub outputs: BTreeSet<String>,
}

impl AppTopics {
    /// Returns the topics of an application's SQL, or else of its sources, tables and pipelines.
    pub(crate) fn of(spec: &StreamsAppSpec, library: Option<&dyn AppLibrary>) -> Self {
        if let Some(sql) = &spec.sql {
            return library.map_or_default(|library| library.sql_topics(sql));
        }
        let app = spec.app();
        Self {
            inputs: app.input_topics().map(|(_, topic)| topic.to_owned()).collect(),
            outputs: app.output_topics().map(|(_, topic)| topic.to_owned()).collect(),
        }
    }

    /// Returns these topics and the side topics of `spec`, such as that for dead letters.
    pub(crate) fn with_side_topics(&self, spec: &StreamsAppSpec) -> BTreeSet<String> {
        let side_topics = spec.processing.iter().flat_map(|processing| processing.side_topics());
        let topics = self.inputs.iter().chain(&self.outputs).cloned();
        topics.chain(side_topics.map(str::to_owned)).collect()
    }
}

/// An error resetting an application.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ResetFailure {
    /// A retriable error: the group still has members, or no broker responds.
    #[error("{0}")]
    Later(String),
    /// An error that requires user action.
    #[error("{0}")]
    Refused(String),
}
