//! A partition's log through crashes.
//!
//! Random appends, flushes, truncations, deletions, checkpoints, clean stops, kills and power
//! failures; after each end the log is opened anew and compared with what was written. The rules:
//! - every record before the end of the last flush is there, byte for byte, and after a kill every
//!   record that was written;
//! - what is there beyond it is a prefix of what was appended: one value an offset, no gap, no
//!   garbage;
//! - the log knows under which leader epoch each record was written;
//! - it knows of each producer what its batches say: the next one is taken, the last one is known
//!   again, and so is the running transaction;
//! - consumers that read committed records see what was committed, and nothing else, up to the
//!   first transaction that runs;
//! - the log goes on at its end.
//!
//! Then another log, which is compacted: [`compacted`].

mod check;
pub mod compacted;
mod producers;
mod steps;
mod transactions;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use protocol::records::Batch;
use storage::{BoundedDisk, Disk, Log, LogConfig, LogDir};

use crate::{Planted, Violation};
use sim_disk::{SimDisk, data_dir};

/// What a run did, so that a test can see that it did something.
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
    /// Times that the log was truncated.
    pub truncations: u32,
    /// Times that its first records were deleted.
    pub deletions: u32,
    /// Ends of transactions, and of none.
    pub markers: u32,
    /// Crashes in the middle of something.
    pub interruptions: u32,
    /// Groups of segments that were compacted.
    pub compactions: u32,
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
/// The first broken rule.
pub fn run(seed: u64, steps: u32, planted: Option<Planted>) -> Result<Report, Violation> {
    storage::planted::trust_tails(planted == Some(Planted::TailsTrusted));
    storage::planted::leave_out(match planted {
        Some(Planted::FirstSyncLeftOut(sync)) => Some(sync),
        _ => None,
    });
    storage::planted::forget(match planted {
        Some(Planted::Forgotten(what)) => Some(what),
        _ => None,
    });
    let result = run_steps(seed, steps, planted);
    storage::planted::forget(None);
    storage::planted::leave_out(None);
    storage::planted::trust_tails(false);
    result
}

fn run_steps(seed: u64, steps: u32, planted: Option<Planted>) -> Result<Report, Violation> {
    let violation = |step: u32, what: String| Violation { seed, step, what };
    let mut run = Run::new(seed, planted).map_err(|what| violation(0, what))?;
    for step in 0..steps {
        run.step = step;
        run.random_step().map_err(|what| violation(step, what))?;
    }
    run.crash(true).map_err(|what| violation(steps, what))?;
    let mut report = run.report;
    if planted.is_none() {
        let compacted = compacted::run(seed, steps, &mut report);
        compacted.map_err(|(step, what)| violation(step, format!("compacted: {what}")))?;
    }
    Ok(report)
}

struct Run {
    step: u32,
    planted: Option<Planted>,
    random: fastrand::Rng,
    disk: SimDisk,
    dir: LogDir,
    log: Log,
    /// What was appended and not truncated, by base offset; what is deleted stays here.
    batches: BTreeMap<i64, Batch>,
    /// Where the next batch is appended.
    end: i64,
    /// Offsets below are in the files: only a power failure takes them.
    written: i64,
    /// Offsets below are acknowledged.
    acknowledged: i64,
    /// Offsets below are deleted.
    start: i64,
    report: Report,
}

impl Run {
    fn new(seed: u64, planted: Option<Planted>) -> Result<Self, String> {
        let disk = SimDisk::new(seed);
        if planted == Some(Planted::SyncDoesNothing) {
            disk.break_sync();
        }
        let (dir, log) = open(&disk)?;
        Ok(Self {
            step: 0,
            planted,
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
    // One file: each segment that is looked at closes another.
    let shared: Arc<dyn Disk> = Arc::new(BoundedDisk::new(Arc::new(disk.clone()), 1));
    let path = data_dir();
    disk.make_durable(&path).map_err(|error| error.to_string())?;
    let dir = LogDir::open(shared, Path::new(&path)).map_err(|error| error.to_string())?;
    let (log, _) =
        dir.open_log(TOPIC, 0, TOPIC_ID, config(), 0).map_err(|error| error.to_string())?;
    Ok((dir, log))
}
