//! Seeded simulation of the Streams runtime.
//!
//! Each worker runs the production code from its session loop down: topic setup, rebalances,
//! restoration, standbys, global tables, start positions, processing, commits and aborts.
//! [`sim_platform`] models the clock, the threads, the Kafka clients and the brokers, and stores
//! are in memory. Broker failures are the subject of [`crate::cluster`].
//!
//! | module | purpose |
//! |---|---|
//! | `app` | the versions of the simulated app |
//! | `oracle` | an independent computation of the expected results |
//! | `fleet` | workers, their volumes and their faults |
//! | `scenario` | input, outages, edits, rollbacks and resets |
//! | [`jobs`] | a second simulation with the same fleet, of apps that are declared in YAML |
//! | [`sql`] | a third one, of SQL apps |

mod app;
mod fleet;
pub mod jobs;
mod oracle;
mod scenario;
pub mod sql;

use std::collections::{BTreeMap, BTreeSet};

use sim_platform::time::elapsed_ms;
pub use sim_platform::{Moment, Request};

use crate::Violation;
use crate::bugs::Bug;
pub use scenario::Episode;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Report {
    pub episodes: BTreeMap<Episode, u64>,
    /// The requests at which workers were frozen or killed.
    pub points: BTreeSet<(Request, Moment)>,
    pub commits: u64,
    pub kills: u64,
    pub lost_volumes: u64,
    pub failed_sessions: u64,
    pub standby_records: u64,
    /// Records removed by compaction or retention.
    pub cleaned: usize,
    pub simulated_ms: u64,
}

impl Report {
    pub fn add(&mut self, other: &Report) {
        for (episode, count) in &other.episodes {
            *self.episodes.entry(*episode).or_default() += count;
        }
        self.points.extend(&other.points);
        self.commits += other.commits;
        self.kills += other.kills;
        self.lost_volumes += other.lost_volumes;
        self.failed_sessions += other.failed_sessions;
        self.standby_records += other.standby_records;
        self.cleaned += other.cleaned;
        self.simulated_ms += other.simulated_ms;
    }
}

/// Runs one seed. With `trace`, writes events to standard error.
///
/// # Errors
/// Returns the first invariant violation. Its step is the simulated time in milliseconds.
pub fn run(seed: u64, bug: Option<Bug>, trace: bool) -> Result<Report, Violation> {
    match crate::simulate_threads(seed, bug, trace, || (scenario::run(), elapsed_ms()))? {
        (Ok(report), simulated_ms) => Ok(Report { simulated_ms, ..report }),
        (Err(what), time_ms) => Err(Violation { seed, step: time_ms as u32, what }),
    }
}

/// Returns the violation from the first of `seeds` seeds that exposes an injected bug.
pub fn find(bug: Bug, seeds: u64) -> Option<Violation> {
    (0..seeds).find_map(|seed| run(seed, Some(bug), false).err())
}

fn one_in(odds: u8) -> bool {
    fastrand::u8(..odds) == 0
}

fn pick<T: Copy>(options: &[T]) -> T {
    options[fastrand::usize(..options.len())]
}

fn sleep_ms(ms: u64) {
    sim_platform::thread::sleep(std::time::Duration::from_millis(ms));
}
