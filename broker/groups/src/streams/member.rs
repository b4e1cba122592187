use protocol::messages::StreamsGroupMemberMetadataValue;

use super::task::{Owned, Task};
use crate::consumer::{LEAVING, MemberState};

/// A member of a streams group: one thread of one of the application's processes.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Member {
    pub(super) profile: Profile,
    pub(super) progress: Progress,
}

/// What a member says about itself.
pub(crate) type Profile = StreamsGroupMemberMetadataValue;

/// How far a member has come towards its target.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Progress {
    /// The epoch that its next heartbeat has.
    pub(super) epoch: i32,
    /// The one before: it may not have got the answer with the new one.
    pub(super) previous_epoch: i32,
    pub(super) state: MemberState,
    /// What it may run.
    pub(super) assigned: Owned,
    /// What it must give back before anything else.
    pub(super) revoking: Owned,
}

impl Member {
    /// How long it may take to give tasks back.
    pub(super) fn rebalance_timeout_ms(&self) -> u64 {
        u64::try_from(self.profile.rebalance_timeout_ms).unwrap_or(0)
    }
}

impl Progress {
    /// That of a member of which only the last record is still to be deleted.
    pub(super) fn left() -> Self {
        Self { epoch: LEAVING, previous_epoch: LEAVING, ..Self::default() }
    }

    /// Whether it has all of a target.
    pub(super) fn has_reached(&self, target_epoch: i32) -> bool {
        self.state == MemberState::Stable && self.epoch == target_epoch
    }

    /// Everything that the member may still be running.
    pub(super) fn tasks(&self) -> impl Iterator<Item = &Task> {
        self.assigned.keys().chain(self.revoking.keys())
    }
}
