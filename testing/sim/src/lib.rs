//! Deterministic simulation: seeded scenarios that check safety invariants.
//!
//! | module | purpose |
//! |---|---|
//! | [`log_crash`] | partition log crashes: no durable data is lost and no corrupt data is read |
//! | [`runner`] | runs seeds in parallel |
//! | [`metadata_crash`] | metadata log crashes: commands are atomic, and durable once acknowledged |
//! | [`cluster`] | real brokers with producers, consumers, groups, transactions and an administrator |
//! | [`connect`] | Connect workers and their coordinator: no task runs twice concurrently, and all run after healing |
//! | [`streams`](mod@streams) | the Streams runtime on a model of Kafka: results are exact across faults, edits and resets |
//! | [`quorum`](mod@quorum) | a whole metadata quorum: network, clocks, disks, changes of the voters |
//! | `network`, `clock`, `seams`, `metadata_check` | shared components |
//!
//! Scenarios run production code (`broker`, `connect-group`, `streams`) on simulated
//! time, so a seed always reproduces the same run.
//!
//! Each scenario can run with a planted bug from [`bugs`], and tests verify that its checks detect
//! the bug.

#![cfg(feature = "hooks")]

pub mod bugs;
mod clock;
pub mod cluster;
pub mod connect;
pub mod log_crash;
mod metadata_check;
pub mod metadata_crash;
mod network;
pub mod quorum;
pub mod runner;
mod seams;
pub mod streams;

use std::panic::{AssertUnwindSafe, catch_unwind};

pub use sim_disk::SimDisk;
use storage::journal::JournalLimits;
use tracing::subscriber::set_default;
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::layer::SubscriberExt;

use bugs::Bug;

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("seed {seed}, step {step}: {what}")]
pub struct Violation {
    /// The seed that reproduces the run.
    pub seed: u64,
    /// The zero-based step at which the violation was found, or 0 for a panic.
    pub step: u32,
    pub what: String,
}

/// Runs the scenario of `seed` while `bug` is active. A panic, such as a failed assertion in the
/// product, is a violation.
pub(crate) fn simulate<T>(
    seed: u64,
    bug: Option<Bug>,
    scenario: impl FnOnce() -> Result<T, Violation>,
) -> Result<T, Violation> {
    bugs::with(bug, || catch_unwind(AssertUnwindSafe(scenario))).unwrap_or_else(|panic| {
        let message = panic.downcast_ref::<String>().map(String::as_str);
        let message = message.or(panic.downcast_ref::<&str>().copied()).unwrap_or("no message");
        Err(Violation { seed, step: 0, what: format!("panic: {message}") })
    })
}

/// Like [`simulate`], for a scenario that runs on the threads of `sim_runtime`.
pub(crate) fn simulate_threads<T: Send + 'static>(
    seed: u64,
    bug: Option<Bug>,
    trace: bool,
    scenario: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Violation> {
    let result = sim_runtime::simulate(seed, trace, move || {
        // Both apply to the OS thread, which all simulated threads share and which ends with the run.
        planted_bugs::activate(bug.map(|bug| bug.name));
        let logs = tracing_subscriber::fmt().without_time().with_writer(|| TraceWriter);
        // The audit log takes locks, which would change the schedule of a traced run.
        let filter =
            Targets::new().with_default(LevelFilter::INFO).with_target("audit", LevelFilter::OFF);
        let _logs = trace.then(|| set_default(logs.with_ansi(false).finish().with(filter)));
        scenario()
    });
    result.map_err(|panic| Violation { seed, step: panic.time_ms as u32, what: panic.message })
}

/// Returns journal limits that a short run reaches.
pub(crate) fn journal_limits(random: &mut fastrand::Rng) -> JournalLimits {
    let mut limits = JournalLimits::default();
    limits.generation_bytes = 4096 << random.u8(1..7);
    limits.generation_segments = [2, 100, 100][random.usize(..3)];
    limits.checkpoint_bytes_per_segment = [2_000, 100_000, 100_000][random.usize(..3)];
    limits.max_entry_bytes = [600, 10_000, 10_000][random.usize(..3)];
    limits.min_segments_for_syncfs = [1, 100, 100][random.usize(..3)];
    limits.write_chunk_bytes = 64 << random.u8(..5);
    limits.write_buffer_bytes = [1_000, 100_000, 100_000][random.usize(..3)];
    limits.max_preallocated_segments = [2, 100, 100][random.usize(..3)];
    limits
}

/// Adds the product's log lines to the trace.
struct TraceWriter;

impl std::io::Write for TraceWriter {
    fn write(&mut self, line: &[u8]) -> std::io::Result<usize> {
        sim_runtime::trace(format_args!("{}", String::from_utf8_lossy(line).trim()));
        Ok(line.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}
