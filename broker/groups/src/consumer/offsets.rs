//! Which members may commit and read offsets.

use protocol::{ErrorCode, Uuid};

use super::group::ConsumerGroup;
use super::member::Member;

impl ConsumerGroup {
    /// Whether a member may commit offsets of these partitions. One that has not heard of its new epoch yet may, for partitions that it had
    /// before and has not given back.
    ///
    /// # Errors
    /// [`ErrorCode::STALE_MEMBER_EPOCH`] and others: why not.
    pub(crate) fn check_commit(
        &self,
        (member_id, epoch): (&str, i32),
        knows_epochs: bool,
        mut partitions: impl Iterator<Item = (Uuid, i32)>,
    ) -> Result<(), ErrorCode> {
        if epoch < 0 && self.members.is_empty() {
            // An administrator, or a consumer that assigns itself.
            return Ok(());
        }
        let member = self.members.get(member_id).ok_or(ErrorCode::UNKNOWN_MEMBER_ID)?;
        if !member.is_classic() && !knows_epochs {
            return Err(ErrorCode::UNSUPPORTED_VERSION);
        }
        let had = |(topic, partition): (Uuid, i32)| {
            member.assigned_in(&topic, partition).is_some_and(|assigned| assigned <= epoch)
        };
        if epoch == member.progress.epoch || (epoch < member.progress.epoch && partitions.all(had))
        {
            return Ok(());
        }
        Err(stale(member))
    }

    /// Whether a member may read the group's offsets. Who does not say that it is one may.
    ///
    /// # Errors
    /// As [`ConsumerGroup::check_commit`].
    pub(crate) fn check_fetch(&self, member_id: Option<&str>, epoch: i32) -> Result<(), ErrorCode> {
        if member_id.is_none() && epoch < 0 {
            return Ok(());
        }
        let member = member_id.and_then(|id| self.members.get(id));
        let member = member.ok_or(ErrorCode::UNKNOWN_MEMBER_ID)?;
        if epoch == member.progress.epoch { Ok(()) } else { Err(stale(member)) }
    }
}

/// Clients of the classic protocol know the error by another code.
fn stale(member: &Member) -> ErrorCode {
    if member.is_classic() { ErrorCode::ILLEGAL_GENERATION } else { ErrorCode::STALE_MEMBER_EPOCH }
}
