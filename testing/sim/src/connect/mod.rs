//! Connect workers that share connectors and tasks, from a seed: the product's
//! [`connect_group::Member`] in each worker, and the product's [`groups::Coordinator`] in the
//! broker.
//!
//! | module | what |
//! |---|---|
//! | `plan` | the settings that a seed chooses |
//! | `world` | time, events, the network |
//! | `coordinator` | the group coordinator, its log and its failover |
//! | `client` | a worker's JoinGroup, SyncGroup and Heartbeat requests |
//! | `worker` | a worker process, which reads configs and runs jobs |
//! | `configs` | the config topic |
//! | `faults` | kills, pauses, partitions, failovers, config changes and coordinator outages |
//! | `check` | what must never happen, and what must hold after healing |
//!
//! Not simulated: a replaced coordinator that still answers heartbeats, and a JoinGroup that
//! arrives after a later one of the same worker. The group protocol protects against neither. Nor
//! are the locks that a worker's tasks share with its membership.

mod check;
mod client;
mod configs;
mod coordinator;
mod faults;
mod plan;
mod worker;
mod world;

pub use connect_group::Planted as Bug;

use crate::Violation;
use world::{Checked, World};

/// What a run did.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Report {
    /// Assignments that leaders made.
    pub rebalances: u64,
    /// Times that a connector or task was started.
    pub starts: u64,
    /// Workers that were killed or shut down.
    pub deaths: u64,
    /// Times that a worker was out of the group without having left.
    pub expulsions: u64,
    /// Times that suspended jobs went on.
    pub resumptions: u64,
    /// Pauses and partitions of 10 minutes.
    pub long_outages: u64,
    /// Times that another broker became the coordinator.
    pub failovers: u64,
    /// Records in the config topic.
    pub config_changes: u64,
    /// How long the run was by its own time.
    pub simulated_ms: u64,
}

impl Report {
    /// Adds another run's.
    pub fn add(&mut self, other: &Report) {
        self.rebalances += other.rebalances;
        self.starts += other.starts;
        self.deaths += other.deaths;
        self.expulsions += other.expulsions;
        self.resumptions += other.resumptions;
        self.long_outages += other.long_outages;
        self.failovers += other.failovers;
        self.config_changes += other.config_changes;
        self.simulated_ms += other.simulated_ms;
    }
}

/// Runs one to six workers, mostly three, with 40 connectors and 100 tasks. With `trace` events are
/// written to standard error.
///
/// # Errors
/// The first broken promise; its step is the simulation's time in milliseconds.
pub fn run(seed: u64, bug: Option<Bug>, trace: bool) -> Result<Report, Violation> {
    report_of(seed, World::new(seed, bug, trace), World::run)
}

/// Runs one worker whose coordinator is away for longer than its lease, and comes back.
///
/// # Errors
/// As [`run`], and when the suspended jobs do not go on where they were.
pub fn run_outage(seed: u64, bug: Option<Bug>, trace: bool) -> Result<Report, Violation> {
    report_of(seed, World::new(seed, bug, trace), World::run_outage)
}

fn report_of(
    seed: u64,
    mut world: World,
    run: fn(&mut World) -> Checked,
) -> Result<Report, Violation> {
    run(&mut world).map_err(|what| Violation { seed, step: world.now as u32, what })?;
    Ok(Report { simulated_ms: world.now, ..world.report })
}

/// What the first of `seeds` that shows a planted bug finds.
pub fn find(bug: Bug, seeds: u64) -> Option<Violation> {
    (0..seeds).find_map(|seed| run(seed, Some(bug), false).err())
}
