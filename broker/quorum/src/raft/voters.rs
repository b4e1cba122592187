//! Quorum membership: [`Voter`] and [`VoterSet`].

use std::collections::BTreeMap;

use protocol::Uuid;
use serde::{Deserialize, Serialize};

use crate::uuid_text;

/// Maximum voters, to bound messages and leader state. Seven tolerate three failures.
pub const MAX_VOTERS: usize = 15;

/// A metadata replica, identified by node id and directory id (KIP-853).
///
/// A node with an empty disk has a new directory id. It is a different replica, and inherits no
/// votes or acknowledgements.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Voter {
    /// Node id, from 0.
    pub id: i32,
    /// The directory id. In a set, it is [`Uuid::ZERO`] until learned from the node's first fetch.
    #[serde(with = "uuid_text")]
    pub directory_id: Uuid,
}

/// The voters at some offset of the log.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct VoterSet {
    by_id: BTreeMap<i32, Uuid>,
}

impl VoterSet {
    /// Creates a set. The last entry per node id wins, and any beyond [`MAX_VOTERS`] are ignored.
    pub fn new(voters: impl IntoIterator<Item = Voter>) -> Self {
        let by_id = voters.into_iter().take(MAX_VOTERS).map(|v| (v.id, v.directory_id)).collect();
        Self { by_id }
    }

    /// Returns the number of voters.
    pub fn len(&self) -> usize {
        self.by_id.len()
    }

    /// Returns whether the set is empty.
    pub fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    /// Returns the size of a majority.
    pub fn majority(&self) -> usize {
        self.by_id.len() / 2 + 1
    }

    /// Iterates over the voters by node id.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = Voter> {
        self.by_id.iter().map(|(&id, &directory_id)| Voter { id, directory_id })
    }

    /// Returns a voter's directory id.
    pub fn directory(&self, id: i32) -> Option<Uuid> {
        self.by_id.get(&id).copied()
    }

    /// Returns whether the node is in the set with a matching or unknown directory id.
    pub fn contains(&self, replica: Voter) -> bool {
        self.directory(replica.id).is_some_and(|id| id.is_zero() || id == replica.directory_id)
    }

    /// Returns a copy with `voter` added or its directory id updated.
    pub fn with(&self, voter: Voter) -> Self {
        let mut next = self.clone();
        next.by_id.insert(voter.id, voter.directory_id);
        next
    }

    /// Returns a copy without the voter.
    pub fn without(&self, id: i32) -> Self {
        let mut next = self.clone();
        next.by_id.remove(&id);
        next
    }
}
