//! [`GroupMetadata`]: in whose name offsets are committed in a transaction.

use std::collections::HashMap;

use protocol::{ErrorCode, Str};

use super::{CommitError, Consumer};
use crate::{ApiError, TopicPartition};

/// A member of a group as of one moment, for [`crate::TransactionalProducer::send_offsets_to_transaction`].
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct GroupMetadata {
    /// The group.
    pub group_id: Str,
    /// The generation, or the member's epoch; -1 outside of the group's assignment.
    pub generation: i32,
    /// The member's id; empty outside of the group's assignment.
    pub member_id: Str,
    /// The member's lasting name, if it has one.
    pub instance_id: Option<Str>,
    /// Of the last records that the member got.
    leader_epochs: HashMap<TopicPartition, i32>,
}

impl GroupMetadata {
    /// For offsets of a group that has no members, as of a consumer that uses `assign`: the coordinator does not check who commits.
    pub fn of_group(group_id: impl Into<Str>) -> Self {
        Self {
            group_id: group_id.into(),
            generation: -1,
            member_id: Str::EMPTY,
            instance_id: None,
            leader_epochs: HashMap::new(),
        }
    }

    /// For a caller that commits less than it has polled: the leader epoch of the record before its offset, -1 when that is not known.
    pub fn set_leader_epoch(&mut self, partition: TopicPartition, leader_epoch: i32) {
        self.leader_epochs.insert(partition, leader_epoch);
    }

    /// Leader epoch of the record before the position; -1 when it is not known.
    pub(crate) fn leader_epoch(&self, partition: &TopicPartition) -> i32 {
        self.leader_epochs.get(partition).copied().unwrap_or(-1)
    }
}

impl Consumer {
    /// In whose name a transactional producer commits this consumer's offsets. Ask for it after the `poll` that gave the records.
    ///
    /// # Errors
    /// When the consumer has no group, or its partitions may belong to somebody else by now.
    pub fn group_metadata(&self) -> Result<GroupMetadata, CommitError> {
        let shared = &self.shared;
        let coordinator = shared.coordinator.as_ref().ok_or(CommitError::NoGroup)?;
        let mut metadata = GroupMetadata::of_group(Str::copy(&coordinator.group));
        let gone = || CommitError::Rebalanced(ApiError::new(ErrorCode::UNKNOWN_MEMBER_ID));
        if shared.stop.is_cancelled() {
            return Err(gone());
        }
        let member = shared.state.lock().member.clone();
        if let Some(identity) = member.map(|member| member.identity()) {
            if identity.generation < 0 || shared.has_lost() {
                return Err(gone());
            }
            (metadata.generation, metadata.member_id) = (identity.generation, identity.member_id);
            metadata.instance_id = shared.config.group_instance_id.as_deref().map(Str::copy);
        }
        let positions = shared.state.lock().partitions.positions();
        metadata.leader_epochs =
            positions.into_iter().map(|p| (p.partition, p.leader_epoch)).collect();
        Ok(metadata)
    }
}
