//! Consumer groups in which only members with the classic protocol are left.

use protocol::ErrorCode;
use protocol::messages::ConsumerProtocolSubscription;

use super::classic_members::{assignment, classic, partitions};
use super::world::{GROUP, World, heartbeat, join};
use crate::consumer::{LEAVING, Migration};
use crate::record::encode;
use crate::{Join, State, refusal};

const INTERVAL_MS: u64 = 200;

impl World {
    /// Creates a classic and a consumer member with one partition each. Also returns the classic
    /// member's generation and partitions.
    fn with_both(migration: Migration) -> (Self, i32, Vec<i32>) {
        let mut world = Self::with_classic(None);
        world.configs.all.migration = migration;
        world.configs.all.assignment_interval_ms = INTERVAL_MS as i32;
        world.fail_over(world.log.len());
        world.request(join("new", &["t"]));
        let (generation, reads) = world.old_continues(1, vec![0, 1]);
        assert_eq!(reads.len(), 1);
        (world, generation, reads)
    }
}

/// No consumer protocol heartbeat will trigger the delayed target assignment.
#[test]
fn classic_members_rejoin_when_topics_change() {
    let (mut world, generation, reads) = World::with_both(Migration::Upgrade);
    world.request(heartbeat("new", LEAVING));
    world.pass(INTERVAL_MS);
    let (generation, reads) = world.old_continues(generation, reads);
    assert_eq!(reads, [0, 1]);

    world.put_topic("t", 3);
    world.pass(INTERVAL_MS);
    let (generation, reads) = world.old_continues(generation, reads);
    assert_eq!(reads, [0, 1, 2]);

    // The member rejoins unprompted, too early.
    world.put_topic("t", 4);
    assert_eq!(world.classic_join("old", "", &reads).generation, generation);
    assert_eq!(partitions(&world.classic_sync("old", generation, &[])), reads);
    world.pass(INTERVAL_MS);
    assert_eq!(world.old_continues(generation, reads).1, [0, 1, 2, 3]);
    world.check_log();
}

#[test]
fn keeps_protocol_when_downgrade_append_is_rejected() {
    let (mut world, generation, reads) = World::with_both(Migration::Bidirectional);
    world.append_error = Some(refusal(ErrorCode::RECORD_LIST_TOO_LARGE));
    assert_eq!(world.error(heartbeat("new", LEAVING)), ErrorCode::NONE);
    let members = |world: &World| world.group().map(|group| group.members.len());
    assert_eq!(members(&world), Some(1));
    world.check_log();
    world.pass(INTERVAL_MS);
    assert_eq!(world.old_continues(generation, reads).1, [0, 1]);
    assert_eq!(members(&world), Some(1), "it would be as large as before");
    world.check_log();
    world.pass(1_100);
    world.commit_log();
    assert_eq!(members(&world), Some(0), "sessions are kept");
}

/// Other updates of this size are split into batches.
#[test]
fn large_group_downgrades_in_one_batch() {
    let mut world = World::new(&[("t", 2)]);
    let subscription = ConsumerProtocolSubscription {
        topics: vec!["t".into()],
        user_data: Some(vec![0; 600_000].into()),
        ..ConsumerProtocolSubscription::default()
    };
    let metadata = encode(0, &subscription, 0).unwrap();
    let protocols = vec![("cooperative-sticky".into(), metadata)];
    world.send_join(Join { protocols, ..classic("", "old", &[]) });
    world.classic_sync("old", 1, &[("old", assignment(&[0, 1], None))]);
    world.request(join("new", &["t"]));
    world.request(heartbeat("new", LEAVING));
    assert!(world.group().is_none());
    assert_eq!(world.coordinator.cell(GROUP).unwrap().group.state(), State::PreparingRebalance);
}
