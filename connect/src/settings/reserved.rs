//! Topics and groups that connectors may not use.
//!
//! Connectors run with the worker's Kafka permissions, so ACLs cannot keep them out of its state.
//! Names in a configuration are checked on validation and again when a task starts. Names that a
//! task computes are checked before their first use.
//!
//! Transactional IDs need no check: they cannot be overridden, and a task's `<group>-<name>-<task>`
//! never equals the leader's `connect-cluster-<group>`.

use crate::api::config::{ConfigProblem, Parsed};
use crate::definitions::connector::{DLQ_TOPIC, NAME, TOPICS};

pub(super) const READ_ONLY_TOPICS: &str = "connector.read.only.topics";

#[derive(Debug, thiserror::Error)]
pub(crate) enum ReservedError {
    #[error("the topic {0} is reserved for the worker's state; use another topic")]
    Internal(String),
    #[error(
        "the topic {0} is read-only; use another topic, or change the worker's {READ_ONLY_TOPICS}"
    )]
    ReadOnly(String),
    #[error("the sink's consumer group {0} is reserved for the workers; rename the connector")]
    Group(String),
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Reserved {
    /// The config, offset and status topics. They hold secrets, so reading is rejected too.
    pub(crate) internal_topics: Vec<String>,
    /// The internal topic that a source may name as its `offsets.storage.topic`.
    pub(crate) offset_topic: String,
    pub(crate) read_only_topics: Vec<String>,
    pub(crate) groups: Vec<String>,
}

impl Reserved {
    pub(crate) fn check_read(&self, topic: &str) -> Result<(), ReservedError> {
        check(&self.internal_topics, topic, ReservedError::Internal)
    }

    pub(crate) fn check_write(&self, topic: &str) -> Result<(), ReservedError> {
        self.check_read(topic)?;
        check(&self.read_only_topics, topic, ReservedError::ReadOnly)
    }

    pub(crate) fn unwritable_topics(&self) -> impl Iterator<Item = String> {
        self.internal_topics.iter().chain(&self.read_only_topics).cloned()
    }

    pub(crate) fn check_dead_letters(&self, config: &Parsed) -> Result<(), ConfigProblem> {
        self.check_write(config.text(DLQ_TOPIC).unwrap_or_default())
            .map_err(|error| ConfigProblem::invalid(DLQ_TOPIC, error))
    }

    /// Checks the consumer group and the listed topics of a sink.
    pub(crate) fn check_sink(&self, group: &str, config: &Parsed) -> Result<(), ConfigProblem> {
        check(&self.groups, group, ReservedError::Group)
            .map_err(|error| ConfigProblem::invalid(NAME, error))?;
        let topics = config.list(TOPICS).iter().try_for_each(|topic| self.check_read(topic));
        topics.map_err(|error| ConfigProblem::invalid(TOPICS, error))
    }
}

fn check(
    reserved: &[String],
    name: &str,
    error: fn(String) -> ReservedError,
) -> Result<(), ReservedError> {
    let is_reserved = !name.is_empty() && reserved.iter().any(|item| item == name);
    if is_reserved { Err(error(name.to_owned())) } else { Ok(()) }
}
