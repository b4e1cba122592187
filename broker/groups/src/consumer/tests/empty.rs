//! Tests for empty groups.

use protocol::ErrorCode;

use super::classic_members::classic;
use super::world::{GROUP, World, assigned, heartbeat, join};
use crate::Join;
use crate::consumer::{Change, LEAVING, record};

/// The partition has long been idle, and the group stops for the weekend.
#[test]
fn offset_retention_starts_when_last_member_leaves() {
    let mut world = World::with_two();
    assert_eq!(world.commit(("a", 2), 0, 9), ErrorCode::NONE);
    for _ in 0..4 {
        world.pass(500);
        ["a", "b"].iter().for_each(|id| assert_eq!(world.error(heartbeat(id, 2)), ErrorCode::NONE));
    }
    ["a", "b"].iter().for_each(|id| drop(world.request(heartbeat(id, LEAVING))));
    // The client receives a member id but never rejoins.
    world.send_join(Join { require_known_member_id: true, ..classic("", "old", &[]) });
    for (passed, expired) in [(0, false), (900, false), (100, true)] {
        world.pass(passed);
        world.fail_over(world.log.len());
        let tombstones = world.coordinator.expired(world.now(), 1_000).unwrap();
        assert_eq!(!tombstones.is_empty(), expired, "{passed} ms later");
    }
}

#[test]
fn first_member_is_assigned_without_delay() {
    let mut world = World::new(&[("t", 2)]);
    world.configs.all.assignment_interval_ms = 500;
    world.fail_over(0);
    world.request(join("a", &["t"]));
    world.request(heartbeat("a", LEAVING));
    let response = world.request(join("b", &["t"]));
    assert_eq!(assigned(&response), Some(world.parts("t", &[0, 1])));
}

/// The partition may accept only the first tombstones.
#[test]
fn assigns_member_joining_after_partial_group_deletion() {
    let mut world = World::with_two();
    ["a", "b"].iter().for_each(|id| drop(world.request(heartbeat(id, LEAVING))));
    let before = world.log.len();
    let tombstones = world.coordinator.expired(world.now(), 1_000).unwrap();
    let out = world.coordinator.forget(tombstones);
    world.execute(out);
    world.commit_log();
    let last = record::write(&GROUP.into(), &Change::Group(None)).unwrap();
    assert_eq!(world.log.last(), Some(&last), "without its epoch it is no group");
    let log = world.log.clone();
    for end in before..=log.len() {
        world.log.clone_from(&log);
        world.fail_over(end);
        world.request(join("c", &["t"]));
        assert_eq!(world.reads("c"), world.parts("t", &[0, 1, 2, 3]), "up to {end}");
    }
}

/// The epoch's tombstone was compacted away, and the other tombstones were never written.
#[test]
fn ignores_records_without_group_epoch() {
    let mut world = World::new(&[("t", 2)]);
    let left = Change::Assignment(Some((7, 0)));
    world.log.push(record::write(&GROUP.into(), &left).unwrap());
    world.fail_over(1);
    assert!(world.coordinator.cell(GROUP).is_none());
    assert_eq!(assigned(&world.request(join("a", &["t"]))), Some(world.parts("t", &[0, 1])));
}
