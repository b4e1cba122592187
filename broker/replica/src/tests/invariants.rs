//! A violated invariant stops the log before it writes.

use std::panic::{AssertUnwindSafe, catch_unwind};

use super::*;

/// Runs a violation, which panics in debug builds, and asserts that the log stopped unchanged.
fn assert_stops<T>(f: &mut Fixture, violate: impl FnOnce(&mut Replica) -> T) {
    let state = |replica: &Replica| (replica.log().end(), replica.high_watermark());
    let before = state(&f.replica);
    assert!(!f.replica.log().is_failed());
    catch_unwind(AssertUnwindSafe(|| violate(&mut f.replica))).ok();
    assert!(f.replica.log().is_failed());
    assert!(f.replica.append(&batch(1), None, 0).is_err());
    assert_eq!(f.replica.next_fetch(), NextFetch::None);
    assert_eq!(state(&f.replica), before);
}

#[test]
fn follower_cannot_append_as_leader() {
    let mut f = open(rules(), assignment(2, 5, 0, &[1, 2]));
    assert_stops(&mut f, |replica| replica.append(&batch(1), None, 0));
}

#[test]
fn leader_stops_after_truncation_below_epoch_start() {
    let mut f = leader(rules(), &[1, 2]);
    let _ = (f.append(1), f.append(1));
    let _ = f.replica.assign_with_eligible(assignment(1, 6, 1, &[1, 2]), &[], 1);
    f.replica.log_mut().truncate_to(1, 0).unwrap();
    assert_stops(&mut f, |replica| replica.append(&batch(1), None, 0));
}

#[test]
fn leader_stops_after_losing_committed_records() {
    let mut f = leader(rules(), &[1]);
    let _ = (f.append(1), f.append(1), f.flush());
    f.replica.log_mut().truncate_to(1, 0).unwrap();
    assert_stops(&mut f, |replica| replica.append(&batch(1), None, 0));
}

#[test]
fn follower_stops_when_log_start_passes_high_watermark() {
    let mut f = leader(rules(), &[1, 2]);
    let _ = (f.append(2), f.flush());
    let _ = f.replica.assign_with_eligible(assignment(2, 6, 1, &[1, 2]), &[], 1);
    let NextFetch::From(position) = f.replica.next_fetch() else { panic!("no fetch") };
    f.replica.log_mut().advance_start(1);
    let records = bytes::Bytes::new();
    let response = FromLeader { position, high_watermark: 2, log_start_offset: 0, records };
    assert_stops(&mut f, |replica| replica.take(&response, 0));
}

#[test]
fn leader_stops_instead_of_committing_unreplicated_records() {
    let mut f = leader(rules(), &[1, 2]);
    let _ = f.append(1);
    planted_bugs::activate(Some("CommitWithoutFollowers"));
    assert_stops(&mut f, |replica| {
        let plan = replica.log_mut().plan_flush();
        plan.run().unwrap();
        replica.flushed(&plan)
    });
    planted_bugs::activate(None);
}
