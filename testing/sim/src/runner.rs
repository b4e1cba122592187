//! Runs many seeds of a simulation on all cores.

use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;

use crate::bugs::{self, Bug};
use crate::cluster::{self, Scenario};
use crate::{Violation, connect, log_crash, metadata_crash, quorum, streams};

const LOG_STEPS: u32 = 500;
const METADATA_STEPS: u32 = 100;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Simulation {
    /// Crashes of a partition's log and of the metadata log.
    Logs,
    /// Crashes of several logs that share a journal.
    Journal,
    /// The metadata quorum in isolation.
    Quorum,
    Cluster(Scenario),
    Connect,
    /// The Streams runtime, with a topology of custom processors.
    Streams,
    /// Declared Streams apps.
    StreamsJobs,
    /// Streams apps in SQL.
    StreamsSql,
}

impl Simulation {
    pub fn all() -> Vec<Self> {
        let clusters = Scenario::ALL.map(Self::Cluster);
        let workers = [Self::Connect, Self::Streams, Self::StreamsJobs, Self::StreamsSql];
        [&[Self::Logs, Self::Journal, Self::Quorum][..], &clusters, &workers].concat()
    }

    /// Returns the command-line name.
    pub fn name(self) -> &'static str {
        match self {
            Self::Logs => "logs",
            Self::Journal => "journal",
            Self::Quorum => "quorum",
            Self::Cluster(scenario) => scenario.name(),
            Self::Connect => "connect",
            Self::Streams => "streams",
            Self::StreamsJobs => "streams-jobs",
            Self::StreamsSql => "streams-sql",
        }
    }

    /// Runs one seed, and returns its statistics as text.
    ///
    /// # Errors
    /// Returns the first invariant violation.
    pub fn run(self, seed: u64, bug: Option<Bug>, trace: bool) -> Result<String, Violation> {
        Ok(match self {
            Self::Logs => {
                let log = log_crash::run(seed, LOG_STEPS, bug)?;
                format!("{log:?} {:?}", metadata_crash::run(seed, METADATA_STEPS, bug)?)
            }
            Self::Journal => format!("{:?}", log_crash::journal::run(seed, LOG_STEPS, bug)?),
            Self::Quorum => format!("{:?}", quorum::run(seed, bug, trace)?),
            Self::Cluster(scenario) => format!("{:?}", cluster::run(scenario, seed, bug, trace)?),
            Self::Connect => format!("{:?}", connect::run(seed, bug, trace)?),
            Self::Streams => format!("{:?}", streams::run(seed, bug, trace)?),
            Self::StreamsJobs => format!("{:?}", streams::jobs::run(seed, bug, trace)?),
            Self::StreamsSql => format!("{:?}", streams::sql::run(seed, bug, trace)?),
        })
    }

    /// Runs seeds in parallel until one fails, and returns the violation with the lowest seed.
    pub fn first_violation(self, seeds: Range<u64>, bug: Option<Bug>) -> Option<Violation> {
        let next = AtomicU64::new(seeds.start);
        let violations = Mutex::new(Vec::new());
        let work = || {
            while violations.lock().is_empty() {
                let seed = next.fetch_add(1, Ordering::Relaxed);
                if seed >= seeds.end {
                    return;
                }
                let violation = self.run(seed, bug, false).err();
                violations.lock().extend(violation);
            }
        };
        on_all_cores(work);
        violations.into_inner().into_iter().min_by_key(|violation| violation.seed)
    }

    /// Returns the first violation that `bug` causes. A seed that also fails without it proves nothing.
    pub fn detect(self, seeds: Range<u64>, bug: Bug) -> Option<Violation> {
        let found = self.violations(seeds, bug).next();
        found.filter(|violation| self.run(violation.seed, None, false).is_ok())
    }

    /// Runs one seed after another while `bug` is active, and yields the violations.
    pub fn violations(self, seeds: Range<u64>, bug: Bug) -> impl Iterator<Item = Violation> {
        seeds.filter_map(move |seed| self.run(seed, Some(bug), false).err())
    }
}

fn on_all_cores(work: impl Fn() + Sync) {
    std::thread::scope(|scope| {
        for _ in 0..std::thread::available_parallelism().map_or(1, usize::from) {
            scope.spawn(&work);
        }
    });
}

/// Returns the searches for which `detects` returns `false`.
///
/// The searches run in parallel, and not their seeds, because the first seed often suffices.
pub fn missed_bugs(
    searches: Vec<(Bug, Simulation)>,
    detects: impl Fn(Bug, Simulation) -> bool + Sync,
) -> Vec<(Bug, Simulation)> {
    let remaining = Mutex::new(searches.into_iter());
    let missed = Mutex::new(Vec::new());
    on_all_cores(|| {
        for (bug, simulation) in std::iter::from_fn(|| remaining.lock().next()) {
            if !detects(bug, simulation) {
                missed.lock().push((bug, simulation));
            }
        }
    });
    missed.into_inner()
}

/// Returns each planted bug with a simulation that detects it.
pub fn planted_bugs() -> Vec<(Bug, Simulation)> {
    let components = [
        (bugs::LOG_CRASH, Simulation::Logs),
        (bugs::JOURNAL, Simulation::Journal),
        (bugs::TABLES, Simulation::Quorum),
        (bugs::CONNECT_GROUP, Simulation::Connect),
        (bugs::STREAMS, Simulation::Streams),
        (bugs::STREAMS_JOBS, Simulation::StreamsJobs),
        (bugs::STREAMS_SQL, Simulation::StreamsSql),
    ];
    let others = components.into_iter();
    let others =
        others.flat_map(|(bugs, simulation)| bugs.iter().map(move |bug| (*bug, simulation)));
    let clusters = cluster::detections().into_iter();
    clusters.map(|found| (found.bug, Simulation::Cluster(found.scenario))).chain(others).collect()
}
