//! Runs the seeds of each scenario in parallel.

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use crate::cluster::{self, Bug, Scenario};
use crate::{Violation, connect, quorum, streams};

/// Aggregate results of one scenario.
#[derive(Debug)]
pub struct Row {
    /// The scenario's command-line name.
    pub name: &'static str,
    pub seeds: u64,
    pub wall: Duration,
    pub simulated: Duration,
    /// The violation from the lowest failing seed, if any.
    pub failed: Option<Violation>,
}

/// The system to simulate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum What {
    /// The metadata quorum in isolation.
    Quorum,
    Cluster(Scenario),
    Connect,
    Streams,
}

impl What {
    pub fn all() -> Vec<What> {
        let clusters = Scenario::ALL.into_iter().map(What::Cluster);
        std::iter::once(What::Quorum)
            .chain(clusters)
            .chain([What::Connect, What::Streams])
            .collect()
    }

    /// Returns the command-line name.
    pub fn name(self) -> &'static str {
        match self {
            What::Quorum => "quorum",
            What::Cluster(scenario) => scenario.name(),
            What::Connect => "connect",
            What::Streams => "streams",
        }
    }

    /// Returns the command that replays a seed.
    pub fn again(self, seed: u64) -> String {
        let what = match self {
            What::Quorum | What::Connect | What::Streams => self.name().to_owned(),
            What::Cluster(scenario) => format!("cluster --scenario {}", scenario.name()),
        };
        format!("cargo run --release -p sim -- {what} --first {seed} --seeds 1 --trace")
    }

    /// Runs one seed and returns the simulated milliseconds.
    fn run(self, seed: u64) -> Result<u64, Violation> {
        match self {
            What::Quorum => quorum::run(seed, None, false).map(|report| report.simulated_ms),
            What::Connect => connect::run(seed, None, false).map(|report| report.simulated_ms),
            What::Streams => streams::run(seed, None, false).map(|report| report.simulated_ms),
            What::Cluster(scenario) => {
                cluster::run(scenario, seed, None, false).map(|report| report.simulated_ms)
            }
        }
    }
}

/// Searches up to `seeds` seeds for each injected bug in parallel. Returns each bug with its first
/// violation, if any.
pub fn find_bugs(bugs: &[Bug], seeds: u64) -> Vec<(Bug, Option<Violation>)> {
    let (next, found) = (AtomicU64::new(0), Mutex::new(Vec::new()));
    let work = || {
        while let Some(bug) = bugs.get(next.fetch_add(1, Ordering::Relaxed) as usize) {
            let run = |seed| cluster::run(bug.scenario(), seed, Some(*bug), false).err();
            let first = (0..seeds).find_map(run);
            if let Ok(mut found) = found.lock() {
                found.push((*bug, first));
            }
        }
    };
    std::thread::scope(|scope| {
        for _ in 0..std::thread::available_parallelism().map_or(1, usize::from) {
            scope.spawn(work);
        }
    });
    found.into_inner().unwrap_or_default()
}

/// Runs seeds on one thread per core. Starts no more seeds after a failure.
pub fn run(what: What, first: u64, seeds: u64) -> Row {
    let begun = Instant::now();
    let (next, done, simulated) = (AtomicU64::new(0), AtomicU64::new(0), AtomicU64::new(0));
    let (stop, failed) = (AtomicBool::new(false), Mutex::new(None::<Violation>));
    let work = || {
        while !stop.load(Ordering::Relaxed) {
            let number = next.fetch_add(1, Ordering::Relaxed);
            if number >= seeds {
                return;
            }
            done.fetch_add(1, Ordering::Relaxed);
            match what.run(first.wrapping_add(number)) {
                Ok(ms) => {
                    simulated.fetch_add(ms, Ordering::Relaxed);
                }
                Err(violation) => {
                    stop.store(true, Ordering::Relaxed);
                    if let Ok(mut failed) = failed.lock()
                        && failed.as_ref().is_none_or(|known| violation.seed < known.seed)
                    {
                        *failed = Some(violation);
                    }
                }
            }
        }
    };
    std::thread::scope(|scope| {
        for _ in 0..std::thread::available_parallelism().map_or(1, usize::from) {
            scope.spawn(work);
        }
    });
    Row {
        name: what.name(),
        seeds: done.into_inner(),
        wall: begun.elapsed(),
        simulated: Duration::from_millis(simulated.into_inner()),
        failed: failed.into_inner().unwrap_or_default(),
    }
}
