//! Brokers without a stored epoch, as after a kill if the directory was copied or its inodes were
//! renumbered.

use super::*;

#[test]
fn elects_leader_when_all_replicas_lost_their_broker_epoch() {
    for order in [[0, 1, 2], [2, 1, 0], [1, 2, 0]] {
        for at_once in [true, false] {
            let mut world = world_with(3, &[0, 1, 2], 2);
            if !at_once {
                world.silence(&[0, 1, 2]);
                assert_eq!(world.at("t").leader, -1);
            }
            for broker in order {
                let directory = world.controller.image().broker(broker).unwrap().directory_id;
                world.rejoin(broker, -1, directory.0[0]);
            }
            let leader = world.at("t").leader;
            assert!(leader >= 0, "{order:?} concurrently: {at_once}");
            world.set_isr("t", &[0, 1, 2]).unwrap();
            assert_eq!(world.roles("t"), (leader, vec![0, 1, 2], vec![]));
        }
    }
}
