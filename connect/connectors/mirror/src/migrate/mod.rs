//! Copies a running cluster to a Vltava cluster with identical offsets.
//!
//! ```text
//! copy:   topics ▶ prepare ▶ verify (tails) ─┬▶ records: consumer ▶ cursor ▶ import
//!                                            └▶ assess: configs, access, logs, groups ▶ status
//! verify: topics ▶ logs ▶ reader ▶ comparison
//! finish: topics ▶ verify (tails) ▶ assess ▶ remove `import.source`
//! ```
//!
//! Invariants:
//! * Nothing is written to the source.
//! * The target holds all progress: its log end offsets, and the source's identity in each topic's
//!   `import.source`. Every write is conditional on the log end offset.
//! * Only committed records are copied. Aborted records and markers become unused offsets.
//! * A copy resumes only if the last records on both sides match.

mod access;
mod assess;
mod change_tracker;
mod comparison;
mod configs;
mod copy;
mod cursor;
mod error;
mod finish;
mod groups;
mod import;
mod logs;
mod prepare;
mod reader;
mod records;
mod status;
mod topics;
mod verify;

use std::time::Duration;

use client::Client;

use crate::error::ErrorContext;
use crate::filter::{Filter, NameSet};
use crate::source::configs::ConfigRules;
use crate::source::discovery::cluster_id;

pub use comparison::{Difference, DifferenceKind};
pub use error::MigrateError;
pub use status::{Blocker, Status};
pub use verify::Verification;

/// Configs that are not copied. Throttles refer to the source's broker ids.
const LOCAL_CONFIGS: [&str; 1] = [r".*\.replication\.throttled\.replicas"];

/// Options of a migration. Use the same topics and groups in every step.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct MigrateOptions {
    /// Java regular expressions for the topics to copy. Defaults to all except internal ones.
    pub topics: Vec<String>,
    /// Java regular expressions for the topics to skip.
    pub excluded_topics: Vec<String>,
    /// Java regular expressions for the consumer groups to skip.
    pub excluded_groups: Vec<String>,
    /// Whether to copy ACLs. Defaults to `true`.
    pub copies_acls: bool,
    /// Replication factor of new topics. Defaults to the source's, limited to the number of
    /// brokers.
    pub replication_factor: Option<i16>,
    /// Time for which the source must be unchanged before a cut-over. Defaults to 10 seconds.
    pub quiet_period: Duration,
    /// Pause between two updates of topics, configs, ACLs and groups. Defaults to 2 seconds.
    pub sync_interval: Duration,
}

impl Default for MigrateOptions {
    fn default() -> Self {
        Self {
            topics: vec![".*".to_owned()],
            excluded_topics: Vec::new(),
            excluded_groups: Vec::new(),
            copies_acls: true,
            replication_factor: None,
            quiet_period: Duration::from_secs(10),
            sync_interval: Duration::from_secs(2),
        }
    }
}

/// A migration between two clusters: [`copy`](Self::copy), [`verify`](Self::verify) and
/// [`finish`](Self::finish). Each step can be cancelled and repeated.
#[derive(Debug)]
pub struct Migration {
    source: Client,
    target: Client,
    source_id: String,
    topic_filter: Filter,
    excluded_groups: NameSet,
    config_rules: ConfigRules,
    options: MigrateOptions,
}

impl Migration {
    /// Connects to both clusters.
    ///
    /// # Errors
    /// If a pattern is invalid or selects no topic, a cluster is unreachable, or both are the same
    /// cluster.
    pub async fn connect(
        source: Client,
        target: Client,
        options: MigrateOptions,
    ) -> Result<Self, MigrateError> {
        let topic_filter = Filter {
            included: compile_patterns("topics", &options.topics)?,
            excluded: compile_patterns("excluded topics", &options.excluded_topics)?,
        };
        let excluded_groups = compile_patterns("excluded groups", &options.excluded_groups)?;
        let excluded = compile_patterns("configs", &LOCAL_CONFIGS)?;
        let config_rules =
            ConfigRules { excluded, copies_defaults: false, uses_log_append_time: false };
        let source_id = cluster_id(&source).await.context("reach the source")?;
        if cluster_id(&target).await.context("reach the target")? == source_id {
            return Err(MigrateError::SameCluster { cluster_id: source_id });
        }
        let migration = Self {
            source,
            target,
            source_id,
            topic_filter,
            excluded_groups,
            config_rules,
            options,
        };
        migration.check_selection().await?;
        Ok(migration)
    }
}

fn compile_patterns(subject: &str, patterns: &[impl AsRef<str>]) -> Result<NameSet, MigrateError> {
    NameSet::from_patterns(subject, patterns)
        .map_err(|problem| MigrateError::Pattern { reason: problem.message })
}

/// Returns a client with separate connections and no cached metadata.
fn reconnect(client: &Client) -> Client {
    Client::with_security(client.config().clone(), client.security().clone())
}
