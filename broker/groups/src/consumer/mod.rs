//! Consumer groups of the new protocol (KIP-848): members send heartbeats, and the coordinator decides who reads what.
//!
//! ```text
//!  a change (members, subscriptions, topics) ──▶ group epoch ──▶ target assignment ──▶ each member goes there by its own heartbeats
//! ```
//!
//! | module | what |
//! |---|---|
//! | [`group`] | a group as its records say: they are the only way to change it |
//! | [`edit`] | a decision, with the records that say it |
//! | [`heartbeat`] | the steps of a heartbeat |
//! | [`classic`] | members that still use the classic protocol, while a group changes from one to the other |
//! | [`reconcile`] | how a member goes towards its target |
//! | [`record`] | Kafka's formats |
//!
//! # Invariants
//! - A partition has one owner: nobody gets it before its owner has said that it gave it back, or is out of the group.
//! - What a member is told is committed.
//! - A request that is refused has changed nothing.
//!
//! Source: Kafka's `GroupMetadataManager`, `CurrentAssignmentBuilder` and `TargetAssignmentBuilder`; KIP-848, KIP-345, KIP-1101.

mod classic;
mod edit;
mod group;
mod heartbeat;
mod member;
mod memory;
mod reconcile;
pub(crate) mod record;
mod settings;
mod topics;

use protocol::{EncodeError, Str};

use crate::record::KeyValue;

pub use group::{Change, ConsumerGroup, ConsumerState, Matches};
pub use heartbeat::{ConsumerHeartbeat, unserved_consumer};
pub use member::{AWAY, Classic, LEAVING, Member, MemberState, Owned, Profile, Progress};
pub use settings::{ConsumerConfigs, ConsumerSettings, GroupConfigs, Migration};
pub use topics::{Topic, Topics};

pub(crate) use classic::{Convert, convert, revert};
pub(crate) use edit::{Edit, Refusal, World};
pub(crate) use group::no_group;
pub(crate) use heartbeat::{NO_MEMBER, UNKNOWN_STATE, check};
pub(crate) use memory::Memory;
pub(crate) use topics::{NoTopics, hash as topics_hash};

/// A group as its coordinator holds it.
#[derive(Debug, Default)]
pub(crate) struct Consumer {
    /// As the log says: decisions are made with it.
    pub(crate) latest: Option<ConsumerGroup>,
    /// As far as that is committed: the next coordinator will know it too, so it may be shown.
    pub(crate) committed: Option<ConsumerGroup>,
    pub(crate) memory: Memory,
}

impl Consumer {
    /// Whether nothing is left of it.
    pub(crate) fn is_gone(&self) -> bool {
        self.latest.is_none() && self.committed.is_none()
    }

    /// Whether what a member knows of itself is committed.
    pub(crate) fn is_committed(&self, member_id: &str) -> bool {
        let latest = self.latest.as_ref().and_then(|group| group.members.get(member_id));
        let committed = self.committed.as_ref().and_then(|group| group.members.get(member_id));
        latest.map(|member| &member.progress) == committed.map(|member| &member.progress)
    }
}

impl ConsumerGroup {
    /// Whether there are members, and none of them uses the new protocol.
    pub(crate) fn is_classic(&self) -> bool {
        !self.members.is_empty() && self.counts.classic == self.members.len()
    }

    /// What must be written to forget a group with its members.
    pub(crate) fn tombstones(&self, id: &Str) -> Result<Vec<KeyValue>, EncodeError> {
        self.removal().iter().map(|change| record::write(id, change)).collect()
    }

    pub(crate) fn removal(&self) -> Vec<Change> {
        let mut removal = Vec::new();
        removal.extend(self.members.keys().map(|id| Change::Progress(id.clone(), None)));
        removal.extend(self.target.keys().map(|id| Change::Target(id.clone(), None)));
        removal.push(Change::Assignment(None));
        removal.extend(self.members.keys().map(|id| Change::Profile(id.clone(), None)));
        removal.extend(self.matches.keys().map(|regex| Change::Matches(regex.clone(), None)));
        if self.has_old_metadata {
            removal.push(Change::OldMetadata(false));
        }
        removal.push(Change::Group(None));
        removal
    }
}

#[cfg(test)]
pub(crate) mod tests;
