//! Exhaustive searches over the orders of events in small quorums.

use ::quorum::raft::explore::{explore, for_bug, small};
use sim::bugs;

#[test]
fn invariants_hold_in_small_clusters() {
    for bounds in small() {
        if let Err(broken) = explore(&bounds) {
            panic!("{}:\n{broken}", bounds.name);
        }
    }
}

#[test]
fn detects_planted_bugs() {
    for &bug in bugs::RAFT {
        let explored = bugs::with(Some(bug), || explore(&for_bug(bug.name)));
        assert!(explored.is_err(), "{bug} was not found");
    }
}
