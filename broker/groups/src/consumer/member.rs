use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use protocol::{Str, Uuid};

/// Partitions by topic, each with the group's epoch in which the member got it. No topic is empty.
pub type Owned = BTreeMap<Uuid, BTreeMap<i32, i32>>;

/// The epoch of a member that has left, and the one with which it leaves.
pub const LEAVING: i32 = -1;
/// That of a static member which will come back.
pub const AWAY: i32 = -2;

/// A member of a consumer group.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Member {
    pub profile: Profile,
    pub progress: Progress,
}

/// What a member says about itself.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Profile {
    /// Static members (KIP-345) have one.
    pub instance_id: Option<Str>,
    pub rack_id: Option<Str>,
    pub client_id: Str,
    pub client_host: Str,
    /// Topics that it subscribes to by name.
    pub topics: BTreeSet<Str>,
    /// A regular expression for the names of more topics; never empty.
    pub regex: Option<Str>,
    pub rebalance_timeout_ms: i32,
    /// The `serverAssignor` that it wants.
    pub assignor: Option<Str>,
    /// Of a member that uses the classic protocol, while its group changes from one protocol to the other.
    pub classic: Option<Classic>,
}

/// What a member that uses the classic protocol says besides.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Classic {
    pub session_timeout_ms: i32,
    /// Protocol (assignor) name → the member's metadata for it.
    pub protocols: Vec<(Str, Bytes)>,
}

/// How far a member has come towards its target.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Progress {
    /// The epoch that its next heartbeat has.
    pub epoch: i32,
    /// The one before: it may not have got the answer with the new one.
    pub previous_epoch: i32,
    pub state: MemberState,
    /// What it may read.
    pub assigned: Owned,
    /// What it must give back before anything else; nobody else gets it until then.
    pub revoking: Owned,
}

/// What a member waits for.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum MemberState {
    /// Nothing: it has what the target of its epoch says.
    #[default]
    Stable,
    /// It must give partitions back.
    Unrevoked,
    /// Others must give partitions back that it is to have.
    Unreleased,
    /// A later version of the broker wrote a state that this one does not know.
    Unknown,
}

impl Member {
    /// Whether it uses the classic protocol.
    pub fn is_classic(&self) -> bool {
        self.profile.classic.is_some()
    }

    /// The epoch in which it got a partition that it may read, or has to give back.
    pub fn assigned_in(&self, topic: &Uuid, partition: i32) -> Option<i32> {
        let epoch = |owned: &Owned| owned.get(topic)?.get(&partition).copied();
        epoch(&self.progress.assigned).or_else(|| epoch(&self.progress.revoking))
    }
}

impl Progress {
    /// Whether it has all of a target.
    pub(super) fn has_reached(&self, target_epoch: i32) -> bool {
        self.state == MemberState::Stable && self.epoch == target_epoch
    }

    /// Everything that nobody else may have meanwhile.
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

    pub(super) fn of_byte(byte: i8) -> Self {
        match byte {
            0 => Self::Stable,
            1 => Self::Unrevoked,
            2 => Self::Unreleased,
            _ => Self::Unknown,
        }
    }
}
