//! Exhaustive searches over the orders of events in small quorums.

use ::quorum::raft::Planted;
use ::quorum::raft::explore::{explore, for_bug, small};

#[test]
fn invariants_hold_in_small_clusters() {
    for bounds in small() {
        if let Err(broken) = explore(&bounds) {
            panic!("{}:\n{broken}", bounds.name);
        }
    }
}

#[test]
fn detects_injected_bugs() {
    let missed = Planted::ALL.into_iter().filter(|bug| explore(&for_bug(*bug)).is_ok());
    assert_eq!(missed.collect::<Vec<_>>(), []);
}
