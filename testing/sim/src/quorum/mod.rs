//! Seeded simulation of a metadata quorum: machines with separate disks and clocks, an unreliable
//! network, faults, clients, voter changes and invariant checks.
//!
//! | module | purpose |
//! |---|---|
//! | [`world`] | time and the event queue |
//! | [`machine`] | a [`quorum::node::QuorumNode`] with its disk and clock; crashes and restarts |
//! | [`faults`] | fault scheduling |
//! | [`moves`] | address changes and peer discovery |
//! | [`client`] | proposals, changes of the voters |
//! | [`rows`] | ACLs, SCRAM credentials, delegation tokens and quotas that clients put and remove |
//! | [`row_check`] | checks each node's rows against acknowledged changes |
//! | [`check`] | safety invariants |
//!
//! A run injects faults and then heals them. The quorum must then make progress within a deadline.

mod acl_notes;
pub(crate) mod check;
pub(crate) mod client;
mod faults;
pub(crate) mod machine;
mod moves;
mod row_check;
mod rows;
mod world;

use crate::bugs::Bug;
use crate::{Violation, simulate};
use world::World;

/// Duration of the fault phase, in simulated milliseconds.
pub const FAULTS_MS: u64 = 12_000;
/// Time allowed for the quorum to recover after the fault phase.
pub const HEAL_MS: u64 = 15_000;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Report {
    /// Acknowledged proposals.
    pub acknowledged: u32,
    /// Leaders elected.
    pub leaders: u32,
    /// Machine crashes.
    pub deaths: u32,
    pub lost_disks: u32,
    pub voter_changes: u32,
    /// Snapshots fetched from a leader.
    pub snapshots: u32,
    /// Messages that arrived.
    pub messages: u32,
    pub simulated_ms: u64,
}

impl Report {
    pub fn add(&mut self, other: &Report) {
        self.acknowledged += other.acknowledged;
        self.leaders += other.leaders;
        self.deaths += other.deaths;
        self.lost_disks += other.lost_disks;
        self.voter_changes += other.voter_changes;
        self.snapshots += other.snapshots;
        self.messages += other.messages;
        self.simulated_ms += other.simulated_ms;
    }
}

/// Runs a quorum of three or five voters and one or two observers. With `trace` every event is
/// written to standard error.
///
/// # Errors
/// Returns the first invariant violation. Its step is the simulated time in milliseconds.
pub fn run(seed: u64, bug: Option<Bug>, trace: bool) -> Result<Report, Violation> {
    simulate(seed, bug, || {
        let mut world = World::new(seed, trace);
        let result = world.run();
        result.map_err(|what| Violation { seed, step: world.now() as u32, what })
    })
}
