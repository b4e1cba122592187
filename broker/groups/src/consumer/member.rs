use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use protocol::{Str, Uuid};

/// Partitions by topic, each with its assignment epoch. No topic is empty.
pub type Owned = BTreeMap<Uuid, BTreeMap<i32, i32>>;

/// The epoch of a member that is leaving or has left.
pub const LEAVING: i32 = -1;
/// The epoch of a static member that has left temporarily.
pub const AWAY: i32 = -2;

/// A member of a consumer group.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Member {
    pub profile: Profile,
    pub progress: Progress,
}

/// Metadata reported by a member.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Profile {
    /// Set for static members (KIP-345).
    pub instance_id: Option<Str>,
    pub rack_id: Option<Str>,
    pub client_id: Str,
    pub client_host: Str,
    /// Topics that it subscribes to by name.
    pub topics: BTreeSet<Str>,
    /// The regex subscription. Never empty.
    pub regex: Option<Str>,
    pub rebalance_timeout_ms: i32,
    /// The requested `serverAssignor`.
    pub assignor: Option<Str>,
    /// Set for classic protocol members during a migration.
    pub classic: Option<Classic>,
}

/// Additional metadata of a classic protocol member.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Classic {
    pub session_timeout_ms: i32,
    /// Protocol (assignor) name → the member's metadata for it.
    pub protocols: Vec<(Str, Bytes)>,
}

/// A member's current assignment and reconciliation state.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Progress {
    /// The epoch expected in the next heartbeat.
    pub epoch: i32,
    /// The previous epoch, in case the response with the new one was lost.
    pub previous_epoch: i32,
    pub state: MemberState,
    /// Assigned partitions.
    pub assigned: Owned,
    /// Partitions pending revocation. They cannot be reassigned yet.
    pub revoking: Owned,
}

/// A member's reconciliation state.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum MemberState {
    /// The member has reached the target of its epoch.
    #[default]
    Stable,
    /// The member must revoke partitions.
    Unrevoked,
    /// The member is waiting for others to revoke partitions.
    Unreleased,
    /// An unknown state written by a newer broker.
    Unknown,
}

impl Member {
    /// Returns whether the member uses the classic protocol.
    pub fn is_classic(&self) -> bool {
        self.profile.classic.is_some()
    }

    /// Returns the assignment epoch of a partition that is assigned or pending revocation.
    pub fn assigned_in(&self, topic: &Uuid, partition: i32) -> Option<i32> {
        let epoch = |owned: &Owned| owned.get(topic)?.get(&partition).copied();
        epoch(&self.progress.assigned).or_else(|| epoch(&self.progress.revoking))
    }
}

impl Progress {
    /// Returns whether the member is fully reconciled to `target_epoch`.
    pub(super) fn has_reached(&self, target_epoch: i32) -> bool {
        self.state == MemberState::Stable && self.epoch == target_epoch
    }

    /// Returns the partitions that are assigned or pending revocation.
    pub(super) fn partitions(&self) -> impl Iterator<Item = (Uuid, i32)> {
        let owned = self.assigned.iter().chain(&self.revoking);
        owned
            .flat_map(|(topic, partitions)| partitions.keys().map(|partition| (*topic, *partition)))
    }
}

impl MemberState {
    pub(super) fn to_byte(self) -> i8 {
        match self {
            Self::Stable => 0,
            Self::Unrevoked => 1,
            Self::Unreleased => 2,
            Self::Unknown => 127,
        }
    }

    pub(super) fn from_byte(byte: i8) -> Self {
        match byte {
            0 => Self::Stable,
            1 => Self::Unrevoked,
            2 => Self::Unreleased,
            _ => Self::Unknown,
        }
    }
}
