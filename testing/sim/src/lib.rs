//! Deterministic simulation: seeded scenarios that check safety invariants.
//!
//! | module | purpose |
//! |---|---|
//! | [`log_crash`] | partition log crashes: no durable data is lost and no corrupt data is read |
//! | [`many`] | runs seeds in parallel |
//! | [`metadata_crash`] | metadata log crashes: commands are atomic, and durable once acknowledged |
//! | [`cluster`] | whole clusters: quorum, controllers, replicas, producers, consumers, groups, reassignments |
//! | [`connect`] | Connect workers and their coordinator: no task runs twice concurrently, and all run after healing |
//! | [`streams`](mod@streams) | the Streams runtime on a model of Kafka: results are exact across faults, edits and resets |
//! | [`quorum`](mod@quorum) | a whole metadata quorum: network, clocks, disks, changes of the voters |
//! | `network`, `clock`, `seams`, `metadata_check` | shared components |
//!
//! Scenarios run production code (`storage`, `quorum`, `connect-group`, `streams`) on simulated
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
pub mod many;
mod metadata_check;
pub mod metadata_crash;
mod network;
pub mod quorum;
mod seams;
pub mod streams;

use std::panic::{AssertUnwindSafe, catch_unwind};

pub use sim_disk::SimDisk;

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
