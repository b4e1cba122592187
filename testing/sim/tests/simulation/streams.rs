//! The Streams runtime from fixed seeds. More: `cargo xtask sim --scenario streams --seeds N`.
#![allow(clippy::print_stdout)] // prints the seeds needed to find each bug

use sim::streams::{Episode, Report, Request, find, run};

const SEEDS: u64 = 60;
/// Seed budget for finding an injected bug.
const BUG_SEEDS: u64 = 500;

#[test]
fn results_are_exact_across_faults_edits_and_resets() {
    let mut total = Report::default();
    for seed in 0..SEEDS {
        total.add(&run(seed, None, false).unwrap_or_else(|violation| panic!("{violation}")));
    }
    // Guard against a vacuous pass.
    use Request::{Changelogs, Claims, CommitOffsets, EndTransaction, Results, SendOffsets};
    for request in [Results, Claims, Changelogs, SendOffsets, EndTransaction, CommitOffsets] {
        assert!(total.points.iter().any(|(met, _)| *met == request), "{request:?}: {total:?}");
    }
    assert!(total.episodes.keys().eq(&Episode::ALL), "{total:?}");
    assert!(
        total.kills > 100 && total.lost_volumes > 50 && total.failed_sessions > 10,
        "{total:?}"
    );
    assert!(total.cleaned > 1_000 && total.standby_records > 1_000, "{total:?}");
}

#[test]
fn detects_injected_bugs() {
    for &bug in sim::bugs::STREAMS {
        let found = find(bug, BUG_SEEDS).unwrap_or_else(|| panic!("{bug:?} was not found"));
        assert_eq!(run(found.seed, None, false).err(), None, "the seed fails without {bug:?}");
        println!("{bug:?} after {} seeds: {}", found.seed + 1, found.what);
    }
}

#[test]
fn same_seed_reproduces_run() {
    for seed in 0..10 {
        assert_eq!(run(seed, None, false), run(seed, None, false));
    }
}
