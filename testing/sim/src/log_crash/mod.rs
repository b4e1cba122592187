//! Crash simulation of a partition log.
//!
//! Runs random appends, flushes, truncations, deletions, checkpoints, clean shutdowns, kills and
//! power failures. After each stop, the log is reopened and checked for these invariants:
//! - every flushed record is intact, as is every written record after a kill;
//! - any further records are a prefix of those appended, with one value per offset and no gaps or
//!   garbage;
//! - the log knows under which leader epoch each record was written;
//! - producer state matches the batches: the next batch is accepted, the last is detected as a
//!   duplicate, and the open transaction is tracked;
//! - `read_committed` consumers see exactly the committed records up to the first open transaction;
//! - appends resume at the log end offset.
//!
//! The run then tests a compacted log: see [`compacted`]. [`journal`] is a separate scenario.

mod check;
pub mod compacted;
pub mod journal;
mod producers;
mod steps;
mod transactions;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use protocol::records::Batch;
use storage::{BoundedDisk, Disk, Log, LogConfig, LogDir};

use crate::bugs::{self, Bug};
use crate::{Violation, simulate};
use sim_disk::{SimDisk, data_dir};

/// Statistics of a run, used by tests to assert coverage.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Report {
    /// Power failures and kills survived.
    pub crashes: u32,
    /// Clean stops.
    pub stops: u32,
    /// Records that were durable at some crash.
    pub durable_records: u64,
    /// Appended records that were lost because they were never acknowledged.
    pub unacknowledged_lost: u64,
    pub truncations: u32,
    /// Deletions from the start of the log.
    pub deletions: u32,
    /// Transaction markers, including those without an open transaction.
    pub markers: u32,
    /// Crashes during an operation.
    pub interruptions: u32,
    /// Groups of segments that were compacted.
    pub compactions: u32,
    /// Flushes that the journal has committed.
    pub journaled_flushes: u32,
}

const TOPIC: &str = "t";
const TOPIC_ID: &str = "AAAAAAAAAAAAAAAAAAAAAQ";

/// Small, so that short runs have many segments and index entries.
fn config() -> LogConfig {
    LogConfig { segment_bytes: 4_000, index_interval_bytes: 256, ..LogConfig::default() }
}

/// Runs the scenario for `steps` random steps.
///
/// # Errors
/// Returns the first invariant violation.
pub fn run(seed: u64, steps: u32, bug: Option<Bug>) -> Result<Report, Violation> {
    simulate(seed, bug, || run_steps(seed, steps))
}

fn run_steps(seed: u64, steps: u32) -> Result<Report, Violation> {
    let violation = |step: u32, what: String| Violation { seed, step, what };
    let mut run = Run::new(seed).map_err(|what| violation(0, what))?;
    for step in 0..steps {
        run.step = step;
        run.random_step().map_err(|what| violation(step, what))?;
    }
    run.crash(true).map_err(|what| violation(steps, what))?;
    let mut report = run.report;
    if planted_bugs::active().is_none() {
        let compacted = compacted::run(seed, steps, &mut report);
        compacted.map_err(|(step, what)| violation(step, format!("compacted: {what}")))?;
    }
    Ok(report)
}

struct Run {
    step: u32,
    random: fastrand::Rng,
    disk: SimDisk,
    dir: LogDir,
    log: Log,
    /// Appended batches by base offset. Truncation removes entries, but deletion does not.
    batches: BTreeMap<i64, Batch>,
    end: i64,
    /// Offsets below this are written, and only a power failure can lose them.
    written: i64,
    /// Offsets below are acknowledged.
    acknowledged: i64,
    /// Offsets below are deleted.
    start: i64,
    report: Report,
}

impl Run {
    fn new(seed: u64) -> Result<Self, String> {
        let disk = SimDisk::new(seed);
        if bugs::SyncDoesNothing.is_active() {
            disk.break_sync();
        }
        let (dir, log) = open(&disk)?;
        Ok(Self {
            step: 0,
            random: fastrand::Rng::with_seed(seed ^ 0x5eed),
            disk,
            dir,
            log,
            batches: BTreeMap::new(),
            end: 0,
            written: 0,
            acknowledged: 0,
            start: 0,
            report: Report::default(),
        })
    }
}

fn open(disk: &SimDisk) -> Result<(LogDir, Log), String> {
    // Allow one open file, so that accessing a segment closes another.
    let shared: Arc<dyn Disk> = Arc::new(BoundedDisk::new(Arc::new(disk.clone()), 1));
    let path = data_dir();
    disk.make_durable(&path).map_err(|error| error.to_string())?;
    let dir = LogDir::open(shared, Path::new(&path)).map_err(|error| error.to_string())?;
    let (log, _) =
        dir.open_log(TOPIC, 0, TOPIC_ID, config(), 0).map_err(|error| error.to_string())?;
    Ok((dir, log))
}
