//! Whole quorums from fixed seeds. More: `cargo xtask sim --scenario quorum --seeds N`.
#![allow(clippy::print_stdout)] // prints the seeds needed to find each bug

use sim::bugs;
use sim::quorum::{Report, run};

const SEEDS: u64 = 150;
/// Seed budget for finding a planted bug.
const BUG_SEEDS: u64 = 1000;
const TABLE_BUG_SEEDS: u64 = 60;

#[test]
fn quorum_invariants_hold() {
    let mut total = Report::default();
    for seed in 0..SEEDS {
        let report = run(seed, None, false).unwrap_or_else(|violation| panic!("{violation}"));
        total.add(&report);
    }
    println!("{total:?}");
    // Guard against a vacuous pass.
    assert!(total.acknowledged > 5_000, "{total:?}");
    assert!(total.leaders > 400 && total.deaths > 1_000, "{total:?}");
    assert!(total.lost_disks > 5 && total.voter_changes > 20, "{total:?}");
    assert!(total.snapshots > 50, "{total:?}");
}

#[test]
fn detects_planted_bugs() {
    let find = |bug| {
        let found = (0..BUG_SEEDS).find_map(|seed| run(seed, Some(bug), false).err());
        let found = found.unwrap_or_else(|| panic!("{bug} was not found in {BUG_SEEDS} seeds"));
        println!("{bug} after {} seeds: {}", found.seed + 1, found.what);
    };
    std::thread::scope(|scope| {
        for bug in bugs::RAFT {
            scope.spawn(move || find(*bug));
        }
    });
}

/// Another check detects diverging images. This one must rely on client acknowledgements.
#[test]
fn detects_lost_or_resurrected_row() {
    for &bug in bugs::TABLES {
        let words = match bug {
            bugs::SnapshotOmitsAcls => "lacks the ACL",
            bugs::SnapshotOmitsCredentials => "lacks the SCRAM credential",
            bugs::SnapshotOmitsTokens => "lacks the delegation token",
            bugs::SnapshotOmitsQuotas => "lacks the quota",
            _ => "whose removal was acknowledged",
        };
        let fails = |seed| run(seed, Some(bug), false).err();
        let found = (0..TABLE_BUG_SEEDS).filter_map(fails).find(|of| of.what.contains(words));
        let found = found.unwrap_or_else(|| panic!("{bug} was not found"));
        println!("{bug} after {} seeds: {}", found.seed + 1, found.what);
    }
}

#[test]
fn same_seed_reproduces_run() {
    for seed in 0..3 {
        assert_eq!(run(seed, None, false), run(seed, None, false));
    }
}
