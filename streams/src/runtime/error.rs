//! Session errors.

use super::plan::PlanError;
use crate::lookup::SetupError;
use crate::manifest::Rejection;
use crate::partitioning::KeyProblem;
use crate::store::StoreError;
use crate::task::{Failure, FinishError};
use crate::topology::{NodeId, TaskId};
use client::{
    ApiError, ClientError, CommitError, ConsumeError, GroupError, ProduceError, TopicPartition,
    TransactionCause, TransactionError,
};
use protocol::{ErrorCode, Str};
use std::collections::BTreeSet;

#[derive(Debug, thiserror::Error)]
pub(super) enum SessionError {
    #[error("stopped")]
    Stopped,
    #[error(transparent)]
    Plan(#[from] PlanError),
    #[error(transparent)]
    Client(#[from] ClientError),
    #[error(transparent)]
    Edit(#[from] Rejection),
    #[error("{0}; the state is unchanged: undo the edit, or allow the deletion and restart")]
    DeletionDenied(PlanError),
    /// Not a failure: the next session starts from the current manifest.
    #[error("another worker has changed the app's manifest")]
    ManifestChanged,
    #[error(
        "the app's state has changed while this worker was running: stop the workers of other \
         versions, and restart this one to rebuild the state"
    )]
    Superseded,
    #[error(
        "the last record of the topic `{0}` is not a manifest that this release can read: delete \
         the topic to accept the app's state without validation"
    )]
    InvalidManifest(String),
    #[error("timed out reading the partition {0}: it is offline, or has an open transaction")]
    ReadTimeout(TopicPartition),
    #[error("reading: {0}")]
    Consume(ConsumeError),
    #[error(
        "another worker has taken this one's name in the group: {0}. Its state directory has the same process-id file, as a \
         copy of this one's would; this one joins under another name"
    )]
    Replaced(GroupError),
    #[error(
        "the brokers do not serve streams groups ({0}): upgrade them and raise the feature streams.version to 1, or use the group \
         protocol classic, without standby replicas"
    )]
    NoStreamsGroups(ApiError),
    #[error(
        "the group has members with another protocol ({0}): stop all workers that use it, and any consumer with the app's id as its \
         group.id. This worker joins when their sessions are over"
    )]
    ProtocolMismatch(ApiError),
    #[error("a thread that reads changelogs does not run: {0}")]
    Thread(std::io::Error),
    #[error("writing: {0}")]
    Produce(#[from] ProduceError),
    #[error("writing in a transaction: {0}")]
    Transaction(#[from] TransactionError),
    /// The session resumes from the last commit.
    #[error("a topic has rejected a record of the transaction")]
    RejectedInTransaction,
    #[error("{0}; the app stops")]
    Record(Box<Failure>),
    /// Not a failure: the next session reads these sources through repartition topics.
    #[error("an input is repartitioned")]
    Rerouted(BTreeSet<NodeId>),
    #[error(
        "an input cannot be repartitioned by key: {0}. Allow the app to create the topic, or set \
         `repartition: false` on the input if all producers partition equal keys alike"
    )]
    RouteNotCreated(PlanError),
    #[error("{0}; the app stops")]
    Keys(#[from] KeyProblem),
    #[error("the lookup `{step}` cannot start: {source}")]
    LookupSetup { step: String, source: SetupError },
    /// For example, the record's schema was unknown during its preview.
    #[error("a record of task {0} needs a lookup that was not fetched, and is read again")]
    LookupNotFetched(TaskId),
    #[error("committing offsets: {0}")]
    Commit(#[from] CommitError),
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Finish(#[from] FinishError),
    #[error(
        "a change of the state cannot be written to its changelog: {0}; raise the topic's limits \
         (max.message.bytes, message.timestamp.before.max.ms, message.timestamp.after.max.ms) \
         and restart"
    )]
    ChangelogRejected(ProduceError),
    #[error(
        "{0}; a view would be wrong without that record, so it is not skipped: raise the topic's \
         limits, such as max.message.bytes, and restart"
    )]
    ChangeRejected(String),
    #[error(
        "the dead-letter topic `{topic}` cannot be written: {reason}; the records that belong there are tried again. Create \
         the topic, or name one that is there as processing.deadLetterTopic"
    )]
    DeadLetters { topic: String, reason: String },
    #[error("the topic `{0}` was deleted and recreated: the new one is read from its beginning")]
    TopicReplaced(Str),
    /// Not a failure: the next session plans with the new count.
    #[error("partitions were added to the topic `{0}`: the worker restarts its tasks")]
    PartitionsAdded(String),
    #[error(
        "the assigned partitions do not match the inputs of the stateful task {0}: partitions were \
         added to one of them, or the group still has a member of another version of the app"
    )]
    PartitionsChanged(TaskId),
    #[error(
        "task {task} has lost state, because records of its changelogs were deleted ({changelogs}): \
         reset the app or raise `processing.stateVersion` to rebuild the state, or reset the \
         group's offsets to continue without it"
    )]
    StateLost { task: TaskId, changelogs: String },
    #[error("{0} was not updated within its topic's delete.retention.ms, and is read again")]
    Outdated(String),
    #[error("the broker did not return the offset of a changelog claim")]
    ClaimNotFound,
    #[error(
        "sinks give different schemas for the subject `{0}`: give all of them the same schema, or all none"
    )]
    ConflictingSchemas(String),
}

impl SessionError {
    /// Returns whether a new session would fail the same way.
    pub(super) fn is_final(&self) -> bool {
        matches!(
            self,
            Self::ChangelogRejected(_)
                | Self::ChangeRejected(_)
                | Self::Record(_)
                | Self::Keys(_)
                | Self::ConflictingSchemas(_)
                | Self::LookupSetup { .. }
                | Self::Edit(_)
                | Self::DeletionDenied(_)
                | Self::Superseded
                | Self::InvalidManifest(_)
        )
    }

    /// Returns whether an ACL or a quota has denied a request.
    pub(super) fn is_forbidden(&self) -> bool {
        let code = match self {
            Self::Plan(PlanError::Create { error, .. })
            | Self::Consume(ConsumeError::Refused { error, .. })
            | Self::Produce(ProduceError::Refused { error, .. }) => Some(error.code),
            Self::Client(error)
            | Self::Consume(ConsumeError::Client(error))
            | Self::Produce(ProduceError::Metadata(error)) => error.code(),
            _ => None,
        };
        matches!(
            code,
            Some(
                ErrorCode::TOPIC_AUTHORIZATION_FAILED
                    | ErrorCode::CLUSTER_AUTHORIZATION_FAILED
                    | ErrorCode::POLICY_VIOLATION
            )
        )
    }

    /// Returns whether the producer was fenced or its transaction timed out.
    pub(super) fn is_fenced(&self) -> bool {
        matches!(self, Self::Transaction(TransactionError::Fenced(_)))
    }

    /// Returns whether an offset's metadata exceeds the brokers' `offset.metadata.max.bytes`.
    pub(super) fn is_metadata_too_large(&self) -> bool {
        match self {
            Self::Commit(CommitError::Client(error))
            | Self::Transaction(
                TransactionError::Abortable(TransactionCause::Client(error))
                | TransactionError::Fatal(TransactionCause::Client(error)),
            ) => error.code() == Some(ErrorCode::OFFSET_METADATA_TOO_LARGE),
            _ => false,
        }
    }

    /// Classifies a failed changelog write.
    pub(super) fn of_changelog(error: ProduceError) -> SessionError {
        if error.is_about_record() { Self::ChangelogRejected(error) } else { Self::Produce(error) }
    }
}

impl From<ConsumeError> for SessionError {
    fn from(error: ConsumeError) -> Self {
        match error {
            ConsumeError::Group(error) if error.is_replaced() => Self::Replaced(error),
            error => Self::Consume(error),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn denied_request_is_forbidden_but_unavailable_leader_is_not() {
        let is_forbidden =
            |code| SessionError::Client(ClientError::Api(ApiError::new(code))).is_forbidden();
        assert!(is_forbidden(ErrorCode::TOPIC_AUTHORIZATION_FAILED));
        assert!(!is_forbidden(ErrorCode::LEADER_NOT_AVAILABLE));
    }
}
