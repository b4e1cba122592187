//! Tests for the last known ISR member, which is the best copy even if it lost its tail.

use super::*;

/// A reassignment added the replica, and is overridden while the replica is offline.
#[test]
fn overriding_reassignment_keeps_last_known_elr() {
    let mut world = world_with(4, &[0, 1], 1);
    world.reassign("t", Some(&[2, 3])).unwrap();
    world.set_isr("t", &[0, 2]).unwrap();
    world.silence(&[0, 1]);
    assert_eq!(world.roles("t"), (2, vec![2], vec![]));
    world.reregister(2, -1, 3);
    assert_eq!(world.roles("t"), (-1, vec![], vec![]));
    assert_eq!(*world.at("t").last_known_elr, [2]);
    world.heartbeat(0, false);
    world.heartbeat(1, false);
    world.reassign("t", Some(&[0, 1])).unwrap();
    assert!(world.at("t").replicas.contains(&2), "{:?}", world.at("t"));
    world.heartbeat(2, false);
    assert_eq!(world.roles("t"), (2, vec![2], vec![]));
    world.set_isr("t", &[2, 0, 1]).unwrap();
    assert_eq!(*world.at("t").replicas, [0, 1]);
}
