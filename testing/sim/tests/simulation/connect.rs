//! Connect workers from fixed seeds. More: `cargo xtask sim --scenario connect --seeds N`.
#![allow(clippy::print_stdout)] // prints the seeds needed to find each bug

use sim::bugs;
use sim::connect::{Report, find, run, run_outage};

const SEEDS: u64 = 50;
/// Seed budget for finding a planted bug.
const BUG_SEEDS: u64 = 200;

#[test]
fn no_task_runs_twice_and_all_run_after_healing() {
    let mut total = Report::default();
    for seed in 0..SEEDS {
        total.add(&run(seed, None, false).unwrap_or_else(|violation| panic!("{violation}")));
    }
    // Guard against a vacuous pass.
    assert!(total.rebalances > 500 && total.config_changes > 300, "{total:?}");
    assert!(total.deaths > 100 && total.expulsions > 100 && total.failovers > 100, "{total:?}");
    assert!(total.long_outages > 3 && total.resumptions > 5, "{total:?}");
}

#[test]
fn detects_planted_bugs() {
    for &bug in bugs::CONNECT_GROUP {
        let found = find(bug, BUG_SEEDS).unwrap_or_else(|| panic!("{bug} was not found"));
        println!("{bug} after {} seeds: {}", found.seed + 1, found.what);
    }
}

#[test]
fn single_worker_resumes_jobs_after_coordinator_outage() {
    for seed in 0..SEEDS {
        let report = run_outage(seed, None, false).unwrap_or_else(|broken| panic!("{broken}"));
        assert!(report.resumptions > 0, "seed {seed}: {report:?}");
    }
    let found = run_outage(0, Some(bugs::SuspensionNeverEnds), false).unwrap_err();
    assert!(found.what.starts_with("long after healing"), "{found}");
}

#[test]
fn same_seed_reproduces_run() {
    for seed in 0..3 {
        assert_eq!(run(seed, None, false), run(seed, None, false));
    }
}
