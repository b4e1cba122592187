//! The workers of a Streams app, from a seed: the product's tasks, restoration and committer on a
//! simulated [`cluster`](crate::cluster), with its replicas, compaction, and coordinators of groups
//! and transactions.
//!
//! | module | what |
//! |---|---|
//! | `apps`, `setup`, `bug` | the apps and what their results must be; what a seed chooses; mistakes on purpose |
//! | `worker`, `opening`, `session`, `commit` | a worker, in place of the product's runtime: it joins, restores, processes and commits |
//! | `world` | time, the input, and the end of a run |
//! | `faults`, `point` | workers are killed or frozen at every step, lose their volumes, and are replaced |
//! | `check`, `history` | every input record counts once, and state and results are those of a run without faults |
//!
//! Not simulated: changelogs that lose committed records. With transactions, the default of an app
//! with state, a changelog is compacted at any moment. Under `at_least_once` only while it ends
//! with a whole commit: [`Bug::CompactsUnfinished`] shows what happens otherwise.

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

/// What a run did.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Report {
    /// Commits that workers finished.
    pub commits: u32,
    /// Workers that were killed.
    pub kills: u32,
    /// Times that a worker was frozen.
    pub freezes: u32,
    /// Where they were.
    pub points: BTreeSet<(Stage, Moment)>,
    /// Workers that lost their state.
    pub lost_volumes: u32,
    /// Times that a worker noticed another's records in its changelog.
    pub not_alone: u32,
    /// Times that a broker refused what a worker wrote or committed.
    pub refusals: u32,
    /// Records of repartition topics that were sent twice and counted once.
    pub duplicates: u64,
    /// Workers of release 0.1 that were started.
    pub old_workers: u32,
    /// What happened to the brokers.
    pub cluster: cluster::Report,
    /// How long the run was by its own time.
    pub simulated_ms: u64,
}

impl Report {
    /// Adds another run's.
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

/// Runs up to three workers at a time. With `trace` what happens is written to standard error.
///
/// # Errors
/// The first broken promise; its step is the simulation's time in milliseconds.
pub fn run(seed: u64, bug: Option<Bug>, trace: bool) -> Result<Report, Violation> {
    let mut world =
        World::new(seed, bug, trace).map_err(|what| Violation { seed, step: 0, what })?;
    let result = world.run();
    result.map_err(|what| Violation { seed, step: world.shared.brokers.now() as u32, what })
}

/// What the first of `seeds` that shows a planted bug finds.
pub fn find(bug: Bug, seeds: u64) -> Option<Violation> {
    (0..seeds).find_map(|seed| run(seed, Some(bug), false).err())
}
