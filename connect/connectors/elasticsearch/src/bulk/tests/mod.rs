//! Lane tests and shared helpers.

mod conflicts;
mod order;
mod redelivery;
mod responses;

use std::time::{Duration, Instant};

use connect_api::Value;
use serde_json::json;

use super::item::ItemResponse;
use super::lane::Lane;
use super::response::Outcome;
use super::unwritten::Unwritten;
use super::{Item, Limits, Operation};
use crate::rejected::{Kind, Origin};
use crate::tests::record;

const LIMITS: Limits = Limits {
    lanes: 1,
    request_records: 8,
    request_bytes: 30,
    buffered_records: 1000,
    conflict_bytes: 10_000,
    keeps_conflicting_records: false,
    linger: Duration::from_millis(1),
    backoff: Duration::from_millis(100),
};

fn item(status: u16, type_: &str) -> ItemResponse {
    let error = (!type_.is_empty()).then(|| json!({ "type": type_, "reason": null }));
    serde_json::from_value(json!({ "status": status, "error": error })).unwrap()
}

/// Adds a write to one of three documents, with the offset as its line.
fn add(lane: &mut Lane, offset: i64, now: Instant) {
    add_as(Operation::Update, lane, offset, now);
}

/// An `Index` has its offset as its version.
fn add_as(operation: Operation, lane: &mut Lane, offset: i64, now: Instant) {
    let origin = Origin::from_record(&record(offset, Value::Null, Value::Null));
    let item = Item::new(origin, operation, Some(offset as u64 % 3), operation == Operation::Index);
    let Ok(()) = lane.add(item, now, |body| {
        body.extend(format!("{offset}\n").bytes());
        Ok::<_, !>(())
    });
}

#[test]
fn lane_lingers_backs_off_and_drops_revoked_partitions() {
    let mut lane = Lane::new(LIMITS, 0);
    let now = Instant::now();
    let mut unwritten = Unwritten::new(LIMITS);
    add(&mut lane, 0, now);
    assert_eq!(lane.due(now, true), Some(now + LIMITS.linger));
    assert_eq!(lane.next_request(now, false).unwrap().server, 0);
    lane.handle_response(Outcome::Failed(String::new()), now, &mut unwritten);
    assert!(lane.next_request(now, false).is_none());
    assert_eq!(lane.next_request(now + LIMITS.backoff, false).unwrap().server, 1);
    add(&mut lane, 1, now);
    lane.drop_partitions(|_| true);
    add(&mut lane, 2, now);
    assert_eq!(lane.due(now, false), None, "a request is in flight");
    lane.handle_response(Outcome::Items(vec![item(400, "")]), now, &mut unwritten);
    assert!(unwritten.rejected.is_empty());
    assert_eq!(lane.next_request(now, false).unwrap().body, "2\n");
}

#[test]
fn reports_conflict_after_lost_response() {
    let all = |status| Outcome::Items([0; 3].map(|_| item(status, "")).into());
    for first in [Outcome::Failed(String::new()), all(503), all(429), all(409)] {
        let mut lane = Lane::new(LIMITS, 0);
        let now = Instant::now();
        let mut unwritten = Unwritten::new(LIMITS);
        for offset in [0, 1, 3] {
            add_as(Operation::Create, &mut lane, offset, now);
        }
        for outcome in [first, all(409)] {
            lane.next_request(now + LIMITS.backoff, false);
            lane.handle_response(outcome, now, &mut unwritten);
        }
        let rejected: Vec<_> =
            unwritten.rejected.iter().map(|one| (one.origin.offset, one.kind)).collect();
        assert_eq!(rejected, [0, 1, 3].map(|offset| (offset, Kind::SameKey)));
    }
}

#[test]
fn unparsable_request_rejects_only_upserts() {
    for (operation, rejected) in [(Operation::Update, 1), (Operation::Index, 0)] {
        let mut lane = Lane::new(LIMITS, 0);
        let now = Instant::now();
        let mut unwritten = Unwritten::new(LIMITS);
        add_as(operation, &mut lane, 0, now);
        lane.next_request(now, false);
        lane.handle_response(Outcome::Invalid(String::new()), now, &mut unwritten);
        assert_eq!((unwritten.rejected.len(), lane.buffered().0), (rejected, 1 - rejected));
    }
}
