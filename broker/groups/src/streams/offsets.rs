//! Which members may commit and read offsets, and which offsets are in use.

use std::collections::{BTreeSet, HashMap};

use protocol::{ErrorCode, Str};

use super::group::StreamsGroup;
use super::task::{Role, TaskId};
use super::topology::inputs;
use crate::coordinator::{CommitPartition, Committer};

impl StreamsGroup {
    /// Whether a member may commit offsets of these partitions. One that has not heard of its new epoch yet may, for the active tasks that
    /// it had before and has not given back.
    ///
    /// # Errors
    /// [`ErrorCode::STALE_MEMBER_EPOCH`] and others: why not.
    pub(crate) fn check_commit(
        &self,
        committer: &Committer,
        knows_epochs: bool,
        partitions: &[CommitPartition],
    ) -> Result<(), ErrorCode> {
        let epoch = committer.generation;
        if epoch < 0 && self.is_empty() {
            // An administrator.
            return Ok(());
        }
        let member = self.members.get(&committer.member_id).ok_or(ErrorCode::UNKNOWN_MEMBER_ID)?;
        let progress = &member.progress;
        if !knows_epochs {
            return Err(ErrorCode::UNSUPPORTED_VERSION);
        }
        if epoch == progress.epoch {
            return Ok(());
        }
        let readers: HashMap<&Str, &Str> = self.readers().collect();
        let assigned_in = |of: &CommitPartition| {
            let subtopology = Str::clone(readers.get(&of.topic)?);
            let task = (Role::Active, TaskId { subtopology, partition: of.partition });
            progress.assigned.get(&task).or_else(|| progress.revoking.get(&task)).copied()
        };
        let had = |of| assigned_in(of).is_some_and(|assigned| assigned <= epoch);
        if epoch < progress.epoch && partitions.iter().all(had) {
            return Ok(());
        }
        Err(ErrorCode::STALE_MEMBER_EPOCH)
    }

    /// Whether a member may read the group's offsets. Who does not say that it is one may.
    ///
    /// # Errors
    /// As [`StreamsGroup::check_commit`].
    pub(crate) fn check_fetch(&self, member_id: Option<&str>, epoch: i32) -> Result<(), ErrorCode> {
        if member_id.is_none() && epoch < 0 {
            return Ok(());
        }
        let member = member_id.and_then(|id| self.members.get(id));
        let member = member.ok_or(ErrorCode::UNKNOWN_MEMBER_ID)?;
        if epoch == member.progress.epoch { Ok(()) } else { Err(ErrorCode::STALE_MEMBER_EPOCH) }
    }

    /// The topics that its members read; none without members.
    pub(crate) fn topics(&self) -> BTreeSet<Str> {
        self.readers().filter(|_| !self.is_empty()).map(|(topic, _)| topic.clone()).collect()
    }

    /// Since when it has had no members, milliseconds since 1970, as far as that is known.
    pub(crate) fn empty_since_ms(&self) -> Option<i64> {
        Some(self.assigned_ms).filter(|ms| self.is_empty() && *ms != 0)
    }

    /// Each input topic with the id of the subtopology that reads it.
    fn readers(&self) -> impl Iterator<Item = (&Str, &Str)> {
        let all = self.topology.iter().flat_map(|topology| topology.subtopologies());
        all.flat_map(|of| inputs(of).map(|topic| (topic, &of.subtopology_id)))
    }
}
