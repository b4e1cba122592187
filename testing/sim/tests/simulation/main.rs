//! Fixed seeds of every scenario. More of them: `cargo xtask sim --seeds N`.

mod cluster;
mod connect;
mod explore;
mod faults;
mod lives;
mod quorum;
mod streams;
mod streams_jobs;
mod streams_sql;
mod workload;

use sim::{bugs, log_crash, metadata_crash};

const SEEDS: u64 = 300;
const STEPS: u32 = 200;
/// Kept low because the image grows with each command and is fully compared after each crash.
const METADATA_STEPS: u32 = 60;

#[test]
fn flushed_records_survive_crashes() {
    let mut crashes = 0;
    let mut stops = 0;
    let mut unacknowledged_lost = 0;
    let mut truncations = 0;
    let mut deletions = 0;
    let mut markers = 0;
    let mut interruptions = 0;
    for seed in 0..SEEDS {
        let report =
            log_crash::run(seed, STEPS, None).unwrap_or_else(|violation| panic!("{violation}"));
        crashes += report.crashes;
        stops += report.stops;
        unacknowledged_lost += report.unacknowledged_lost;
        truncations += report.truncations;
        deletions += report.deletions;
        markers += report.markers;
        interruptions += report.interruptions;
    }
    assert!(crashes > 1_000, "only {crashes} crashes");
    assert!(stops > 500, "only {stops} clean stops");
    assert!(truncations > 100 && deletions > 100, "{truncations} and {deletions}");
    assert!(markers > 1_000 && interruptions > 1_000, "{markers} and {interruptions}");
    assert!(unacknowledged_lost > 1_000, "the disk hardly loses anything: {unacknowledged_lost}");
}

#[test]
fn journaled_records_survive_crashes() {
    let mut journaled = 0;
    let mut interruptions = 0;
    let mut compactions = 0;
    let mut deletions = 0;
    for seed in 0..SEEDS {
        let report = log_crash::journal::run(seed, STEPS, None)
            .unwrap_or_else(|violation| panic!("{violation}"));
        journaled += report.journaled_flushes;
        interruptions += report.interruptions;
        compactions += report.compactions;
        deletions += report.deletions;
    }
    assert!(journaled > 5_000 && interruptions > 1_000, "{journaled} and {interruptions}");
    assert!(compactions > 100 && deletions > 100, "{compactions} and {deletions}");
}

#[test]
fn detects_planted_journal_bugs() {
    let is_missed = |bug: &&bugs::Bug| {
        found(|seed| log_crash::journal::run(seed, STEPS, Some(**bug)).is_err()).is_none()
    };
    assert_eq!(bugs::JOURNAL.iter().filter(is_missed).collect::<Vec<_>>(), [] as [&bugs::Bug; 0]);
}

#[test]
fn acknowledged_metadata_survives_crashes() {
    let mut compactions = 0;
    let mut failures = 0;
    for seed in 0..SEEDS {
        let report = metadata_crash::run(seed, METADATA_STEPS, None)
            .unwrap_or_else(|violation| panic!("{violation}"));
        compactions += report.compactions;
        failures += report.failures;
    }
    assert!(compactions > 100, "only {compactions} compactions");
    assert!(failures > 10, "only {failures} failures");
}

/// Returns the first seed that exposes a planted bug.
fn found(run: impl Fn(u64) -> bool) -> Option<u64> {
    (0..SEEDS).find(|seed| run(*seed))
}

#[test]
fn detects_planted_bugs() {
    for bug in bugs::LOG_CRASH {
        let seed = found(|seed| log_crash::run(seed, STEPS, Some(*bug)).is_err());
        assert!(seed.is_some(), "{bug} was not found in {SEEDS} seeds");
    }
    let seed = found(|seed| {
        metadata_crash::run(seed, METADATA_STEPS, Some(bugs::SyncDoesNothing)).is_err()
    });
    assert!(seed.is_some(), "a metadata log without syncs was not found out in {SEEDS} seeds");
}

#[test]
fn same_seed_reproduces_run() {
    for seed in 0..5 {
        assert_eq!(log_crash::run(seed, STEPS, None), log_crash::run(seed, STEPS, None));
    }
}

#[test]
fn ended_transactions_stay_ended() {
    let mut report = log_crash::Report::default();
    for seed in 0..50 {
        assert_eq!(log_crash::compacted::run(seed, 200, &mut report), Ok(()), "seed {seed}");
    }
    assert!(report.compactions > 100 && report.interruptions > 100, "{report:?}");
}
