//! The workers of Streams apps from fixed seeds. More:
//! `cargo xtask sim --scenario streams --seeds N`.
#![allow(clippy::print_stdout)] // prints the seeds needed to find each bug

use sim::streams::{Bug, Report, Stage, find, run};

/// Each app under each guarantee, and one run with workers of release 0.1.
const SEEDS: std::ops::Range<u64> = 4..16;
/// Seed budget for finding an injected bug.
const BUG_SEEDS: u64 = 100;

#[test]
fn counts_and_joins_are_exact_under_worker_and_broker_faults() {
    let mut total = Report::default();
    for seed in SEEDS {
        total.add(&run(seed, None, false).unwrap_or_else(|violation| panic!("{violation}")));
    }
    // Guard against a vacuous pass.
    use Stage::{Changelogs, Claims, CommitOffsets, CommitTransaction, Results, SendOffsets};
    for stage in [Results, Claims, Changelogs, SendOffsets, CommitTransaction, CommitOffsets] {
        assert!(total.points.iter().any(|(met, _)| *met == stage), "{stage:?}: {total:?}");
    }
    assert!(total.kills > 30 && total.freezes > 10 && total.lost_volumes > 10, "{total:?}");
    assert!(total.not_alone > 0 && total.refusals > 5 && total.duplicates > 20, "{total:?}");
    assert!(total.cluster.deaths > 10 && total.cluster.lost_disks > 0, "{total:?}");
    assert!(total.cluster.compacted > 50 && total.old_workers > 0, "{total:?}");
}

/// `cargo xtask sim --bugs` also searches for the rare bug.
#[test]
fn detects_injected_bugs() {
    for bug in Bug::ALL.into_iter().filter(|bug| *bug != Bug::CompactsUnfinished) {
        let found = find(bug, BUG_SEEDS).unwrap_or_else(|| panic!("{bug:?} was not found"));
        println!("{bug:?} after {} seeds: {}", found.seed + 1, found.what);
    }
}

#[test]
fn same_seed_reproduces_run() {
    assert_eq!(run(5, None, false), run(5, None, false));
}
