//! [`Bounds`]: the limits of a search.

use protocol::Uuid;

use super::super::{Voter, VoterSet};
use super::begin::Begun;
use super::replica::voter;

/// The remaining number of events of each kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
pub struct Budget {
    /// A timeout of a follower, a candidate or a leader that hears nothing.
    pub timeouts: u8,
    /// A client's entry.
    pub entries: u8,
    /// A crash and restart.
    pub crashes: u8,
    /// A power loss after epoch and vote are on disk, and before new frames are.
    pub power_losses: u8,
    /// An empty disk in place of a node's old one.
    pub lost_disks: u8,
    /// A voter is added or removed.
    pub changes: u8,
    /// A message that arrives arbitrarily late.
    pub late: u8,
    /// A leadership transfer.
    pub handovers: u8,
    /// A log that is compacted.
    pub snapshots: u8,
}

/// The bounds of a search.
#[derive(Debug, Clone, Default)]
pub struct Bounds {
    /// The scenario name.
    pub name: &'static str,
    /// Number of initial voters, with ids from 0.
    pub voters: usize,
    /// Number of initial observers.
    pub observers: usize,
    /// Whether the initial voters' directory ids are configured.
    pub disks_known: bool,
    /// Whether to start with an established leader instead of empty disks.
    pub led: bool,
    /// Additional setup steps.
    pub begun: &'static [Begun],
    /// A node that is not a controller.
    pub never_votes: Option<i32>,
    /// The allowed events.
    pub budget: Budget,
    /// Maximum states to visit.
    pub max_states: usize,
    /// Number of states between liveness checks. 0 disables them.
    pub heal_every: usize,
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
