use protocol::messages::StreamsGroupMemberMetadataValue;

use super::task::{Owned, Task};
use crate::consumer::{LEAVING, MemberState};

/// A member of a streams group: one thread of one of the application's processes.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Member {
    pub(super) profile: Profile,
    pub(super) progress: Progress,
}

/// Metadata reported by a member.
pub(crate) type Profile = StreamsGroupMemberMetadataValue;

/// A member's current assignment and reconciliation state.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Progress {
    /// The epoch expected in the next heartbeat.
    pub(super) epoch: i32,
    /// The previous epoch, in case the response with the new one was lost.
    pub(super) previous_epoch: i32,
    pub(super) state: MemberState,
    pub(super) assigned: Owned,
    pub(super) revoking: Owned,
}

impl Member {
    /// Returns the time allowed for revoking tasks.
    pub(super) fn rebalance_timeout_ms(&self) -> u64 {
        u64::try_from(self.profile.rebalance_timeout_ms).unwrap_or(0)
    }
}

impl Progress {
    /// Returns the state of a departed member whose last tombstone is still pending.
    pub(super) fn left() -> Self {
        Self { epoch: LEAVING, previous_epoch: LEAVING, ..Self::default() }
    }

    /// Returns whether the member is fully reconciled to `target_epoch`.
    pub(super) fn has_reached(&self, target_epoch: i32) -> bool {
        self.state == MemberState::Stable && self.epoch == target_epoch
    }

    /// Returns the tasks that are assigned or pending revocation.
    pub(super) fn tasks(&self) -> impl Iterator<Item = &Task> {
        self.assigned.keys().chain(self.revoking.keys())
    }
}
