//! Groups that nobody is in, and what is left of them.

use protocol::ErrorCode;

use super::old_members::classic;
use super::world::{GROUP, World, assigned, beat, join};
use crate::Join;
use crate::consumer::{Change, LEAVING, record};

/// Its partition has had no records for long, and the group stands still over the weekend.
#[test]
fn an_old_offset_outlives_the_last_member_by_the_retention_time() {
    let mut world = World::with_two();
    assert_eq!(world.commit(("a", 2), 0, 9), ErrorCode::NONE);
    for _ in 0..4 {
        world.pass(500);
        ["a", "b"].iter().for_each(|id| assert_eq!(world.error(beat(id, 2)), ErrorCode::NONE));
    }
    ["a", "b"].iter().for_each(|id| drop(world.ask(beat(id, LEAVING))));
    // It is given an id, and does not come back.
    world.send_join(Join { require_known_member_id: true, ..classic("", "old", &[]) });
    for (passed, expired) in [(0, false), (900, false), (100, true)] {
        world.pass(passed);
        world.fail_over(world.log.len());
        let tombstones = world.coordinator.expired(world.now(), 1_000).unwrap();
        assert_eq!(!tombstones.is_empty(), expired, "{passed} ms later");
    }
}

#[test]
fn the_first_member_of_an_empty_group_need_not_wait_for_others() {
    let mut world = World::new(&[("t", 2)]);
    world.configs.all.assignment_interval_ms = 500;
    world.fail_over(0);
    world.ask(join("a", &["t"]));
    world.ask(beat("a", LEAVING));
    let answer = world.ask(join("b", &["t"]));
    assert_eq!(assigned(&answer), Some(world.parts("t", &[0, 1])));
}

/// The partition may take the first ones and no more.
#[test]
fn whoever_joins_after_some_of_a_groups_tombstones_gets_its_partitions() {
    let mut world = World::with_two();
    ["a", "b"].iter().for_each(|id| drop(world.ask(beat(id, LEAVING))));
    let before = world.log.len();
    let tombstones = world.coordinator.expired(world.now(), 1_000).unwrap();
    let out = world.coordinator.forget(tombstones);
    world.carry_out(out);
    world.commit_log();
    let last = record::write(&GROUP.into(), &Change::Group(None)).unwrap();
    assert_eq!(world.log.last(), Some(&last), "without its epoch it is no group");
    let log = world.log.clone();
    for end in before..=log.len() {
        world.log.clone_from(&log);
        world.fail_over(end);
        world.ask(join("c", &["t"]));
        assert_eq!(world.reads("c"), world.parts("t", &[0, 1, 2, 3]), "up to {end}");
    }
}

/// Compaction has removed the tombstone of its epoch, and nobody has written those of its other records.
#[test]
fn records_without_an_epoch_make_no_group() {
    let mut world = World::new(&[("t", 2)]);
    let left = Change::Assignment(Some((7, 0)));
    world.log.push(record::write(&GROUP.into(), &left).unwrap());
    world.fail_over(1);
    assert!(world.coordinator.cell(GROUP).is_none());
    assert_eq!(assigned(&world.ask(join("a", &["t"]))), Some(world.parts("t", &[0, 1])));
}
