//! Errors of the consumer.

use crate::{ApiError, ClientError, GroupError, TopicPartition};

/// Error from `poll` and other consumer methods. The consumer stays usable, but the error may
/// recur.
#[derive(Debug, Clone, thiserror::Error)]
pub enum ConsumeError {
    /// The consumer was closed.
    #[error("the consumer is closed")]
    Closed,
    /// `subscribe` and commits need a group.
    #[error("the consumer has no group_id")]
    NoGroup,
    /// The partition is not assigned to this consumer.
    #[error("{0} is not assigned to this consumer")]
    NotAssigned(TopicPartition),
    /// There is no offset to begin at, and `auto_offset_reset` is `None`.
    #[error("{partition} has no position: {reason}")]
    NoPosition {
        /// The partition.
        partition: TopicPartition,
        /// Nothing committed, or out of range.
        reason: &'static str,
    },
    /// The broker rejected a fetch for the partition.
    #[error("{partition}: {error}")]
    Refused {
        /// The partition.
        partition: TopicPartition,
        /// The broker's error.
        error: ApiError,
    },
    /// Records are corrupt. Use `seek` to skip them.
    #[error("{partition} at offset {offset}: {error}")]
    Corrupt {
        /// The partition.
        partition: TopicPartition,
        /// The position.
        offset: i64,
        /// The decoding error.
        error: protocol::records::RecordsError,
    },
    /// Group membership failed. The member rejoins unless its `group_instance_id` was fenced.
    #[error(transparent)]
    Group(#[from] GroupError),
    /// A request failed permanently.
    #[error(transparent)]
    Client(#[from] ClientError),
}

/// Error committing offsets.
#[derive(Debug, Clone, thiserror::Error)]
pub enum CommitError {
    /// The consumer has no group.
    #[error("the consumer has no group_id")]
    NoGroup,
    /// The group rebalanced without this member. Its partitions may have been reassigned.
    #[error("the group has a new generation: {0}")]
    Rebalanced(ApiError),
    /// A request failed permanently.
    #[error(transparent)]
    Client(ClientError),
}

impl From<ClientError> for CommitError {
    fn from(error: ClientError) -> Self {
        use protocol::ErrorCode as E;
        match error {
            ClientError::Api(error)
                if matches!(
                    error.code,
                    E::REBALANCE_IN_PROGRESS
                        | E::ILLEGAL_GENERATION
                        | E::UNKNOWN_MEMBER_ID
                        | E::FENCED_MEMBER_EPOCH
                        | E::STALE_MEMBER_EPOCH
                        | E::FENCED_INSTANCE_ID
                ) =>
            {
                Self::Rebalanced(error)
            }
            error => Self::Client(error),
        }
    }
}
