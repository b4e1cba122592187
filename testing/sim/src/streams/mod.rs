//! Seeded simulation of Streams workers. Runs the production tasks, restoration and committer on a
//! simulated [`cluster`](crate::cluster) with replicas, compaction, and group and transaction
//! coordinators.
//!
//! | module | purpose |
//! |---|---|
//! | `apps`, `setup`, `bug` | apps and expected results; seeded settings; injected bugs |
//! | `worker`, `opening`, `session`, `commit` | a worker, in place of the product's runtime: it joins, restores, processes and commits |
//! | `world` | time, the input, and the end of a run |
//! | `faults`, `point` | workers are killed or frozen at every step, lose their volumes, and are replaced |
//! | `check`, `history` | every input record counts once, and state and results are those of a run without faults |
//!
//! Loss of committed changelog records is not simulated. With transactions, the default for
//! stateful apps, changelogs are compacted at any time. Under `at_least_once`, they are compacted
//! only when they end with a complete commit; [`Bug::CompactsUnfinished`] shows why.

mod apps;
mod bug;
mod check;
mod commit;
mod faults;
mod history;
mod opening;
mod point;
mod session;
mod setup;
mod worker;
mod world;

use std::collections::BTreeSet;

pub use bug::Bug;
pub use point::{Moment, Stage};

use crate::{Violation, cluster};
use world::World;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Report {
    /// Commits that workers finished.
    pub commits: u32,
    pub kills: u32,
    pub freezes: u32,
    /// The points at which faults were injected.
    pub points: BTreeSet<(Stage, Moment)>,
    /// Workers that lost their state.
    pub lost_volumes: u32,
    /// Detections of another worker's records in a changelog.
    pub not_alone: u32,
    /// Writes and commits rejected by a broker.
    pub refusals: u32,
    /// Records of repartition topics that were sent twice and counted once.
    pub duplicates: u64,
    /// Workers of release 0.1 that were started.
    pub old_workers: u32,
    pub cluster: cluster::Report,
    pub simulated_ms: u64,
}

impl Report {
    pub fn add(&mut self, other: &Report) {
        self.commits += other.commits;
        self.kills += other.kills;
        self.freezes += other.freezes;
        self.points.extend(&other.points);
        self.lost_volumes += other.lost_volumes;
        self.not_alone += other.not_alone;
        self.refusals += other.refusals;
        self.duplicates += other.duplicates;
        self.old_workers += other.old_workers;
        self.cluster.add(&other.cluster);
        self.simulated_ms += other.simulated_ms;
    }
}

/// Runs up to three concurrent workers. With `trace`, writes events to standard error.
///
/// # Errors
/// Returns the first invariant violation. Its step is the simulated time in milliseconds.
pub fn run(seed: u64, bug: Option<Bug>, trace: bool) -> Result<Report, Violation> {
    let mut world =
        World::new(seed, bug, trace).map_err(|what| Violation { seed, step: 0, what })?;
    let result = world.run();
    result.map_err(|what| Violation { seed, step: world.shared.brokers.now() as u32, what })
}

/// Returns the violation from the first of `seeds` seeds that exposes an injected bug.
pub fn find(bug: Bug, seeds: u64) -> Option<Violation> {
    (0..seeds).find_map(|seed| run(seed, Some(bug), false).err())
}
