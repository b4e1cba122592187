//! [`Bounds`]: which configurations a search goes through.

use protocol::Uuid;

use super::super::{Planted, Voter, VoterSet};
use super::begin::Begun;
use super::replica::voter;

/// How much may still happen. Each counts down by one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
pub struct Budget {
    /// A timeout of a follower, a candidate or a leader that hears nothing.
    pub timeouts: u8,
    /// A client's entry.
    pub entries: u8,
    /// A process that ends, and starts again from its disk.
    pub crashes: u8,
    /// A power loss after epoch and vote are on disk, and before new frames are.
    pub power_losses: u8,
    /// An empty disk in place of a node's old one.
    pub lost_disks: u8,
    /// A voter is added or removed.
    pub changes: u8,
    /// A message that arrives arbitrarily late.
    pub late: u8,
    /// A leader that hands over.
    pub handovers: u8,
    /// A log that is compacted.
    pub snapshots: u8,
}

/// Which configurations a search goes through.
#[derive(Debug, Clone, Default)]
pub struct Bounds {
    /// What is looked at.
    pub name: &'static str,
    /// The first voters: nodes from 0.
    pub voters: usize,
    /// Nodes that are no voters at first.
    pub observers: usize,
    /// Whether the configuration names the first voters' disks.
    pub disks_known: bool,
    /// Begins with a leader that all follow, and not with empty disks.
    pub led: bool,
    /// What has happened since.
    pub begun: &'static [Begun],
    /// A node that is no controller.
    pub never_votes: Option<i32>,
    /// What may happen.
    pub budget: Budget,
    /// The most states.
    pub max_states: usize,
    /// Every so many states are checked for whether the cluster gets on once all is well; 0: none.
    pub heal_every: usize,
    /// A known mistake.
    pub bug: Option<Planted>,
}

impl Bounds {
    pub(super) fn nodes(&self) -> usize {
        self.voters + self.observers
    }

    pub(super) fn first_voters(&self) -> VoterSet {
        let of = |id: i32| match self.disks_known {
            true => voter(id, 0),
            false => Voter { id, directory_id: Uuid::ZERO },
        };
        VoterSet::new((0..self.voters as i32).map(of))
    }
}
