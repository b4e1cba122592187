//! Which members may commit offsets within a transaction.

use protocol::messages::ConsumerGroupHeartbeatRequest;
use protocol::{ErrorCode, Str};

use super::world::{NOW, World, anonymous, at};
use crate::coordinator::{Answer, CommitPartition, Committer};
use crate::{ConsumerHeartbeat, Join, TransactionalProducer};

const P: TransactionalProducer = TransactionalProducer { id: 7, epoch: 0 };

/// Member, instance, generation.
type Reported = (&'static str, Option<&'static str>, i32);

fn commit(world: &mut World, (member_id, instance_id, generation): Reported) -> ErrorCode {
    let committer = Committer {
        member_id: member_id.into(),
        instance_id: instance_id.map(Str::from),
        generation,
        ..anonymous("g")
    };
    let waiter = world.commit_within(P, &committer, 0, 1);
    world.commit_all();
    world.responses[&waiter].err().unwrap_or(ErrorCode::NONE)
}

fn check(world: &mut World, table: &[(Reported, ErrorCode)]) {
    for (reported, want) in table {
        assert_eq!(commit(world, *reported), *want, "{reported:?}");
    }
}

#[test]
fn validates_commit_to_unknown_group() {
    let table =
        [(("m", None, 1), ErrorCode::ILLEGAL_GENERATION), (("", None, -1), ErrorCode::NONE)];
    check(&mut World::new(), &table);
}

#[test]
fn validates_commit_to_classic_group() {
    let mut world = World::new();
    let join = Join {
        request: 0,
        member_id: Str::EMPTY,
        instance_id: Some("i".into()),
        fresh_member_id: "m".into(),
        require_known_member_id: false,
        can_skip_assignment: false,
        client_id: Str::EMPTY,
        client_host: Str::EMPTY,
        rebalance_timeout_ms: 100,
        session_timeout_ms: 100,
        protocol_type: "consumer".into(),
        protocols: vec![("range".into(), bytes::Bytes::new())],
    };
    world.request(|of, waiter| of.join(&"g".into(), join, waiter, NOW));
    assert!(matches!(world.member_responses[..], [Answer::Joined(_)]));
    let table = [
        // Allowed during a rebalance.
        (("m", Some("i"), 1), ErrorCode::NONE),
        (("m", None, 1), ErrorCode::NONE),
        (("m", None, 0), ErrorCode::ILLEGAL_GENERATION),
        (("m", None, -1), ErrorCode::ILLEGAL_GENERATION),
        (("n", None, 1), ErrorCode::UNKNOWN_MEMBER_ID),
        (("n", Some("i"), 1), ErrorCode::FENCED_INSTANCE_ID),
        (("", None, 1), ErrorCode::UNKNOWN_MEMBER_ID),
        // Versions up to 2 carry no member metadata.
        (("", None, -1), ErrorCode::NONE),
    ];
    check(&mut world, &table);
}

#[test]
fn validates_commit_to_consumer_group() {
    let mut world = World::new();
    let heartbeat = ConsumerHeartbeat {
        request: ConsumerGroupHeartbeatRequest {
            group_id: "g".into(),
            member_id: "m".into(),
            member_epoch: 0,
            rebalance_timeout_ms: 1000,
            subscribed_topic_names: Some(vec!["t".into()]),
            topic_partitions: Some(Vec::new()),
            ..Default::default()
        },
        version: 1,
        ..ConsumerHeartbeat::default()
    };
    world.request(|of, waiter| of.consumer_heartbeat(&heartbeat, waiter, NOW));
    world.commit_all();
    let [Answer::Heartbeat(joined)] = &world.member_responses[..] else { panic!("no answer") };
    let epoch = joined.member_epoch;
    assert!(epoch > 0, "{joined:?}");
    let table = [
        (("m", None, epoch), ErrorCode::NONE),
        (("m", None, epoch + 1), ErrorCode::ILLEGAL_GENERATION),
        // It was not assigned the partition in that epoch.
        (("m", None, epoch - 1), ErrorCode::ILLEGAL_GENERATION),
        (("n", None, epoch), ErrorCode::UNKNOWN_MEMBER_ID),
        (("", None, -1), ErrorCode::NONE),
    ];
    check(&mut world, &table);
}

/// A producer may leave offsets behind until its transaction times out.
#[test]
fn limits_pending_offset_memory() {
    let mut world = World::new();
    let metadata = Str::from("x".repeat(32 * 1024 - 160));
    let commit = |world: &mut World, first: i32| {
        let partition = |index| CommitPartition { metadata: metadata.clone(), ..at(index, 1) };
        let partitions: Vec<_> = (first..first + 64).map(partition).collect();
        let waiter = world
            .request(|of, waiter| of.commit_within(P, &anonymous("g"), &partitions, waiter, NOW));
        world.commit_all();
        world.responses[&waiter]
    };
    let accepted = (0..100).take_while(|nth| commit(&mut world, nth * 64).is_ok()).count();
    assert_eq!(accepted, 32, "2 MiB each");
    assert_eq!(commit(&mut world, 0), Err(ErrorCode::COORDINATOR_NOT_AVAILABLE));
    world.end_transaction(P, true);
    assert_eq!(commit(&mut world, 0), Ok(()));
}
