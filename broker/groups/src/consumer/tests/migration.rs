//! Tests for online protocol migration.

use bytes::Bytes;
use protocol::{ErrorCode, Str};

use super::classic_members::{assignment, classic, partitions};
use super::world::{GROUP, World, assigned, has, heartbeat, join};
use crate::consumer::{ConsumerState, LEAVING, Migration};
use crate::coordinator::Answer;
use crate::{Join, JoinAnswer, State};

#[test]
fn upgrades_and_downgrades_online() {
    let mut world = World::with_classic(None);
    let new = world.request(join("new", &["t"]));
    assert_eq!((new.error_code, assigned(&new).map(|of| of.len())), (0, Some(0)));
    assert_eq!(world.classic_state(), State::Empty);
    world.check_log();

    // The heartbeat prompts the classic member to revoke one partition and rejoin.
    assert_eq!(world.classic_heartbeat("old", 1), ErrorCode::REBALANCE_IN_PROGRESS);
    let joined = world.classic_join("old", "", &[0, 1]);
    assert_eq!((joined.error, joined.generation), (ErrorCode::NONE, 1));
    let kept = partitions(&world.classic_sync("old", 1, &[]));
    assert_eq!(kept.len(), 1);
    assert_eq!(
        assigned(&world.request(heartbeat("new", new.member_epoch))),
        None,
        "old may read both"
    );
    assert_eq!(world.classic_heartbeat("old", 1), ErrorCode::REBALANCE_IN_PROGRESS);
    let joined = world.classic_join("old", "", &kept);
    assert_eq!(joined.generation, new.member_epoch);
    assert_eq!(partitions(&world.classic_sync("old", joined.generation, &[])), kept);
    assert_eq!(world.classic_heartbeat("old", joined.generation), ErrorCode::NONE);
    let rest = assigned(&world.request(heartbeat("new", new.member_epoch)))
        .expect("the remaining partition is assigned");
    assert_eq!(rest.into_values().flatten().collect::<Vec<_>>(), [1 - kept[0]]);
    assert_eq!(world.group().unwrap().state(), ConsumerState::Stable);
    let group = world.coordinator.describe_consumers(&GROUP.into());
    assert_eq!(group.members.iter().map(|of| of.member_type).collect::<Vec<_>>(), [1, 0]);
    world.fail_over(world.log.len());

    // The group downgrades when the consumer protocol member leaves.
    world.request(heartbeat("new", LEAVING));
    assert!(world.group().is_none());
    assert_eq!(world.classic_state(), State::PreparingRebalance);
    world.check_log();
    // It keeps its generation, so that the member can commit what it has read before it joins
    // again.
    assert_eq!(world.classic_heartbeat("old", joined.generation), ErrorCode::REBALANCE_IN_PROGRESS);
    let joined = world.classic_join("old", "", &kept);
    assert_eq!((joined.error, &*joined.leader, joined.members.len()), (ErrorCode::NONE, "old", 1));
    let synced =
        world.classic_sync("old", joined.generation, &[("old", assignment(&[0, 1], None))]);
    assert_eq!(partitions(&synced), [0, 1]);
    world.fail_over(world.log.len());
    assert_eq!(world.classic_heartbeat("old", joined.generation), ErrorCode::NONE);
}

#[test]
fn last_classic_member_leaves_consumer_group() {
    let mut world = World::with_classic(None);
    let new = world.request(join("new", &["t"]));
    world.append_error = Some(ErrorCode::NOT_COORDINATOR);
    let rejected = world.send_leave();
    let response = Answer::Left(Err(ErrorCode::NOT_COORDINATOR));
    assert_eq!(world.responses.remove(&rejected), Some(response));
    assert!(world.group().unwrap().members.contains_key("old"));
    let waiter = world.send_leave();
    assert!(world.responses.is_empty(), "it may be in the group yet");
    world.commit_log();
    assert_eq!(world.responses.remove(&waiter), Some(Answer::Left(Ok(vec![ErrorCode::NONE]))));
    world.request(heartbeat("new", new.member_epoch));
    let group = world.group().unwrap();
    assert_eq!((group.state(), group.members.len()), (ConsumerState::Stable, 1));
    assert_eq!(group.members["new"].progress.partitions().count(), 2);
}

#[test]
fn rejects_unsupported_migration() {
    let rejected = |world: &mut World| {
        let log = world.log.len();
        assert_eq!(world.error(join("new", &["t"])), ErrorCode::GROUP_ID_NOT_FOUND);
        assert_eq!((world.log.len(), world.classic_state()), (log, State::Stable));
        assert_eq!(world.classic_heartbeat("old", 1), ErrorCode::NONE);
    };
    // A custom assignor would lose its user data.
    rejected(&mut World::with_classic(Some(Bytes::from_static(b"mine"))));
    let mut world = World::with_classic(None);
    world.configs.all.migration = Migration::Downgrade;
    world.fail_over(world.log.len());
    rejected(&mut world);

    let mut world = World::with_classic(None);
    world.append_error = Some(ErrorCode::NOT_COORDINATOR);
    assert_eq!(world.error(join("new", &["t"])), ErrorCode::NOT_COORDINATOR);
    assert_eq!(world.classic_state(), State::Stable);
    assert!(world.group().is_none());
    world.request(join("new", &["t"]));
    let before = world.group().cloned();
    world.append_error = Some(ErrorCode::NOT_COORDINATOR);
    assert_eq!(world.error(heartbeat("new", LEAVING)), ErrorCode::NOT_COORDINATOR);
    assert_eq!(world.group(), before.as_ref());
}

/// Offsets belong to the group id and are retained.
#[test]
fn empty_group_adopts_protocol_of_next_member() {
    let mut world = World::new(&[("t", 2)]);
    world.request(join("new", &["t"]));
    world.request(has("new", LEAVING, &Default::default()));
    assert_eq!(world.group().unwrap().state(), ConsumerState::Empty);
    let joined = world.classic_join("", "old", &[]);
    assert_eq!((joined.error, joined.generation), (ErrorCode::NONE, 1));
    assert!(world.group().is_none());
    world.send_leave();
    world.pass(600);
    world.commit_log();
    assert_eq!(world.classic_state(), State::Empty);
    assert_eq!(world.request(join("new", &["t"])).member_epoch, 1);
    world.check_log();
}

/// Without a rebalance, some partitions of the downgraded group would have no consumer.
#[test]
fn downgraded_group_rebalances_after_failover() {
    let mut world = World::with_classic(None);
    world.request(join("new", &["t"]));
    world.request(heartbeat("new", LEAVING));
    world.fail_over(world.log.len());
    assert_eq!(world.classic_state(), State::PreparingRebalance);
    let generation = world.generation();
    assert_eq!(world.classic_heartbeat("old", generation), ErrorCode::REBALANCE_IN_PROGRESS);
    let joined = world.classic_join("old", "", &[0]);
    assert_eq!((joined.error, &*joined.leader), (ErrorCode::NONE, "old"));
    world.classic_sync("old", joined.generation, &[("old", assignment(&[0, 1], None))]);
    world.fail_over(world.log.len());
    assert_eq!(world.classic_state(), State::Stable, "it has a leader now");
}

/// A cooperative member owns a revoked partition until it rejoins.
#[test]
fn partition_is_not_reassigned_before_revocation() {
    let mut world = World::new(&[("t", 2)]);
    world.classic_join("", "old", &[0, 1]);
    world.classic_sync("old", 1, &[("old", assignment(&[0], None))]);
    let new = world.request(join("new", &["t"]));
    assert_eq!(assigned(&new).map(|of| of.len()), Some(0));
    assert_eq!(assigned(&world.request(heartbeat("new", new.member_epoch))), None);
    assert_eq!(world.classic_heartbeat("old", 1), ErrorCode::REBALANCE_IN_PROGRESS);
    let joined = world.classic_join("old", "", &[0]);
    assert_eq!(partitions(&world.classic_sync("old", joined.generation, &[])), [0]);
    let rest = assigned(&world.request(heartbeat("new", new.member_epoch)))
        .expect("the remaining partition is assigned");
    assert_eq!(rest.into_values().flatten().collect::<Vec<_>>(), [1]);
}

/// The group was about to reassign a departed member's partitions.
#[test]
fn migration_during_rebalance_assigns_all_partitions() {
    let mut world = World::new(&[("t", 2)]);
    world.classic_join("", "old", &[]);
    world.classic_sync("old", 1, &[("old", assignment(&[0], None))]);
    let mut request = join("new", &[]);
    request.subscribed_topic_regex = Some("none".into());
    let new = world.request(request);
    assert_eq!(world.classic_heartbeat("old", 1), ErrorCode::REBALANCE_IN_PROGRESS);
    let joined = world.classic_join("old", "", &[0]);
    assert_eq!(joined.generation, new.member_epoch);
    assert_eq!(partitions(&world.classic_sync("old", joined.generation, &[])), [0, 1]);
}

#[test]
fn shared_partition_prevents_upgrade() {
    let mut world = World::new(&[("t", 2)]);
    world.classic_join("", "a", &[]);
    world.send_join(classic("", "b", &[]));
    let generation = world.classic_join("a", "", &[]).generation;
    let all = || assignment(&[0, 1], None);
    world.classic_sync("a", generation, &[("a", all()), ("b", all())]);
    assert_eq!(world.classic_state(), State::Stable);
    assert_eq!(world.error(join("new", &["t"])), ErrorCode::GROUP_ID_NOT_FOUND);
    assert_eq!(world.classic_heartbeat("b", generation), ErrorCode::NONE);
}

#[test]
fn classic_join_restarts_sync_timeout() {
    let mut world = World::with_classic(None);
    let epoch = world.request(join("new", &["t"])).member_epoch;
    for _ in 0..3 {
        assert_eq!(world.classic_join("old", "", &[0, 1]).error, ErrorCode::NONE);
        world.pass(400);
        assert_eq!(world.error(heartbeat("new", epoch)), ErrorCode::NONE);
    }
    assert_eq!(world.classic_sync("old", 1, &[]).error, ErrorCode::NONE);
}

#[test]
fn classic_members_use_classic_session_timeout_bounds() {
    let mut world = World::with_classic(None);
    world.request(join("new", &["t"]));
    let log = world.log.len();
    let waiter = world.send_join(Join { session_timeout_ms: 0, ..classic("", "other", &[]) });
    let response = JoinAnswer::error(Str::EMPTY, ErrorCode::INVALID_SESSION_TIMEOUT);
    assert_eq!(world.responses.remove(&waiter), Some(Answer::Joined(response)));
    assert_eq!(world.log.len(), log);
}

/// The group migrates before a static member's rejoin is committed.
#[test]
fn pending_join_response_survives_migration() {
    let mut world = World::new(&[("t", 2)]);
    let with_instance = |fresh| Join { instance_id: Some("i".into()), ..classic("", fresh, &[]) };
    world.send_join(with_instance("a"));
    world.pass(1);
    world.classic_sync("a", 1, &[("a", assignment(&[0, 1], None))]);
    let back = world.send_join(with_instance("b"));
    let new = world.send(join("new", &["t"]));
    world.commit_log();
    let Some(Answer::Joined(back)) = world.responses.remove(&back) else { panic!("no answer") };
    assert_eq!((back.error, &*back.member_id), (ErrorCode::NONE, "b"));
    assert_eq!(world.response(new).unwrap().error_code, 0);
    assert_eq!(world.classic_heartbeat("b", back.generation), ErrorCode::REBALANCE_IN_PROGRESS);
}

/// The member has not yet learned that it must revoke a partition.
#[test]
fn ownership_survives_two_migrations() {
    let mut world = World::with_classic(None);
    world.request(join("new", &["t"]));
    world.request(heartbeat("new", LEAVING));
    assert_eq!(world.classic_state(), State::PreparingRebalance);
    let other = world.request(join("other", &["t"]));
    assert_eq!(assigned(&other).map(|of| of.len()), Some(0), "old reads both");
}

/// The member's session expired. Kafka's consumer rejoins on this error, whereas GROUP_ID_NOT_FOUND
/// is fatal.
#[test]
fn expired_member_can_rejoin_downgraded_group() {
    let mut world = World::with_classic(None);
    let epoch = world.request(join("new", &["t"])).member_epoch;
    let (generation, _) = world.old_continues(1, vec![0, 1]);
    world.pass(800);
    assert_eq!(world.classic_heartbeat("old", generation), ErrorCode::NONE);
    world.pass(400);
    world.commit_log();
    assert_eq!(world.classic_state(), State::PreparingRebalance);
    assert_eq!(world.error(heartbeat("new", epoch)), ErrorCode::UNKNOWN_MEMBER_ID);
    assert_eq!(world.error(heartbeat("new", LEAVING)), ErrorCode::GROUP_ID_NOT_FOUND);
    assert_eq!(world.error(join("new", &["t"])), ErrorCode::NONE);
}

/// The tombstones of the empty group are committed between its two requests.
#[test]
fn pending_classic_member_can_join_with_its_id() {
    let mut world = World::new(&[("t", 2)]);
    world.request(join("new", &["t"]));
    world.request(heartbeat("new", LEAVING));
    let tombstones = world.coordinator.expired(world.now(), 1_000).unwrap();
    let out = world.coordinator.forget(tombstones);
    world.execute(out);
    let first = Join { require_known_member_id: true, ..classic("", "old", &[]) };
    let waiter = world.send_join(first);
    let required = JoinAnswer::error("old".into(), ErrorCode::MEMBER_ID_REQUIRED);
    assert_eq!(world.responses.remove(&waiter), Some(Answer::Joined(required)));
    world.commit_log();
    assert_eq!(world.classic_join("old", "", &[]).error, ErrorCode::NONE);
}

/// An older broker ignores consumer group records and leaves them in the log.
#[test]
fn later_classic_record_replaces_consumer_group() {
    let mut world = World::new(&[("t", 2)]);
    world.request(join("ghost", &["t"]));
    world.log.extend(World::with_classic(None).log);
    world.fail_over(world.log.len());
    assert!(world.group().is_none());
    assert_eq!(world.classic_heartbeat("old", 1), ErrorCode::NONE);
    assert_eq!(world.classic_state(), State::Stable);
}
