//! Seeded simulation of a Connect cluster, with the production [`connect_group::Member`] in each
//! worker and [`groups::Coordinator`] in the broker.
//!
//! | module | purpose |
//! |---|---|
//! | `plan` | settings derived from the seed |
//! | `world` | time, events, the network |
//! | `coordinator` | the group coordinator, its log and its failover |
//! | `client` | a worker's JoinGroup, SyncGroup and Heartbeat requests |
//! | `worker` | a worker process, which reads configs and runs jobs |
//! | `configs` | the config topic |
//! | `faults` | kills, pauses, partitions, failovers, config changes and coordinator outages |
//! | `check` | safety invariants, and liveness after healing |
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

use crate::bugs::Bug;
use crate::{Violation, simulate};
use world::{Checked, World};

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Report {
    /// Assignments computed by leaders.
    pub rebalances: u64,
    /// Connector and task starts.
    pub starts: u64,
    /// Workers that were killed or shut down.
    pub deaths: u64,
    /// Evictions of workers from the group.
    pub expulsions: u64,
    /// Resumptions of suspended jobs.
    pub resumptions: u64,
    /// Pauses and partitions of 10 minutes.
    pub long_outages: u64,
    pub failovers: u64,
    /// Records in the config topic.
    pub config_changes: u64,
    pub simulated_ms: u64,
}

impl Report {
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
/// Returns the first invariant violation. Its step is the simulated time in milliseconds.
pub fn run(seed: u64, bug: Option<Bug>, trace: bool) -> Result<Report, Violation> {
    simulate(seed, bug, || report_of(seed, World::new(seed, trace), World::run))
}

/// Runs one worker through a coordinator outage longer than its lease.
///
/// # Errors
/// As for [`run`], or if suspended jobs do not resume from their positions.
pub fn run_outage(seed: u64, bug: Option<Bug>, trace: bool) -> Result<Report, Violation> {
    simulate(seed, bug, || report_of(seed, World::new(seed, trace), World::run_outage))
}

fn report_of(
    seed: u64,
    mut world: World,
    run: fn(&mut World) -> Checked,
) -> Result<Report, Violation> {
    run(&mut world).map_err(|what| Violation { seed, step: world.now as u32, what })?;
    Ok(Report { simulated_ms: world.now, ..world.report })
}

/// Returns the violation from the first of `seeds` seeds that exposes a planted bug.
pub fn find(bug: Bug, seeds: u64) -> Option<Violation> {
    (0..seeds).find_map(|seed| run(seed, Some(bug), false).err())
}
