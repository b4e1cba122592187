//! Tests for reusing a group id across protocols.

use bytes::Bytes;
use protocol::ErrorCode;

use super::support::*;
use crate::consumer::tests::world as consumers;
use crate::coordinator::Answer;
use crate::{Join, Leaving};

/// Returns the group's protocols in the log and the coordinator.
fn protocols(world: &World) -> Vec<&'static str> {
    let read = replay(&world.log).finish::<u32>(world.now());
    let [logged, known] = [read.cells.get(GROUP), world.coordinator.cell(GROUP)].map(|cell| {
        let cell = cell.unwrap();
        assert_eq!(cell.offsets.count(), 1, "the offset stays");
        let are =
            [cell.group.protocol_type().is_some(), cell.consumer.is_some(), cell.streams.is_some()];
        let names = ["classic", "consumer", "streams"].into_iter().zip(are);
        names.filter_map(|(name, is)| is.then_some(name)).collect::<Vec<_>>()
    });
    assert_eq!(logged, known);
    known
}

/// A member with the classic protocol joins, and leaves again if it can.
fn visit(world: &mut World, meanwhile: impl FnOnce(&mut World)) -> ErrorCode {
    let join = Join {
        fresh_member_id: "m".into(),
        protocol_type: "consumer".into(),
        protocols: vec![("range".into(), Bytes::new())],
        session_timeout_ms: 1_000,
        rebalance_timeout_ms: 1_000,
        request: 0,
        member_id: "".into(),
        instance_id: None,
        require_known_member_id: false,
        can_skip_assignment: false,
        client_id: "c".into(),
        client_host: "/h".into(),
    };
    let out = world.coordinator.join(&GROUP.into(), join, 0, world.now());
    world.execute(out);
    world.pass(1);
    world.commit_log();
    let Some(Answer::Joined(response)) = world.responses.remove(&0) else { panic!("no answer") };
    meanwhile(world);
    let leaving = [Leaving { member_id: "m".into(), instance_id: None }];
    let out = world.coordinator.leave(&GROUP.into(), &leaving, 0, world.now());
    world.execute(out);
    world.commit_log();
    world.responses.remove(&0);
    response.error
}

#[test]
fn empty_group_adopts_protocol_of_next_member() {
    let mut world = ready(1);
    world.commits(("", -1), ("lines", 0), false).unwrap();
    let is_rejected =
        |world: &mut World| assert_eq!(world.rejects(join("a")), ErrorCode::GROUP_ID_NOT_FOUND);
    assert_eq!(visit(&mut world, is_rejected), ErrorCode::NONE);
    assert_eq!(protocols(&world), ["classic"]);

    world.accepts(join("a"));
    assert_eq!(protocols(&world), ["streams"]);
    assert_eq!(visit(&mut world, |_| ()), ErrorCode::INCONSISTENT_GROUP_PROTOCOL);
    assert_eq!(world.error(consumers::join("c", &["lines"])), ErrorCode::GROUP_ID_NOT_FOUND);
    world.accepts(heartbeat("a", -1));

    assert_eq!(world.error(consumers::join("c", &["lines"])), ErrorCode::NONE);
    assert_eq!(protocols(&world), ["consumer"]);
    is_rejected(&mut world);
    world.request(consumers::heartbeat("c", -1));
    world.append_error = Some(ErrorCode::NOT_COORDINATOR);
    assert_eq!(world.rejects(join("a")), ErrorCode::NOT_COORDINATOR);
    assert_eq!(protocols(&world), ["consumer"]);

    world.accepts(join("a"));
    assert_eq!(protocols(&world), ["streams"]);
    world.accepts(heartbeat("a", -1));
    assert_eq!(visit(&mut world, |_| ()), ErrorCode::NONE);
    assert_eq!(protocols(&world), ["classic"]);
}
