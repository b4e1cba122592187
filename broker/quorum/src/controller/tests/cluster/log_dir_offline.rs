//! Tests for offline log directories (KIP-858).

use super::*;

impl World {
    /// Reports whether broker `id` can write to its directory from [`World::new`].
    pub(super) fn report_writable(&mut self, id: i32, can_write: bool) -> HeartbeatAnswer {
        let directory = self.controller.image().broker(id).unwrap().directory_id;
        let command = BrokerHeartbeat {
            broker_id: id,
            broker_epoch: self.epoch_of(id),
            metadata_offset: self.controller.image().offset(),
            want_fence: false,
            want_shut_down: false,
            offline_log_dirs: if can_write { Vec::new() } else { vec![directory] },
            now_ms: self.now_ms,
        };
        self.run(command).unwrap()
    }
}

#[test]
fn unwritable_broker_leaves_isr_and_rejoins_on_recovery() {
    let mut world = world_with(3, &[0, 1, 2], 2);
    let epoch = world.at("t").leader_epoch;
    assert!(!world.report_writable(0, false).is_fenced, "it keeps serving its remaining replicas");
    assert_eq!(world.roles("t"), (1, vec![1, 2], vec![]));
    assert_eq!(world.at("t").leader_epoch, epoch + 1);
    assert_eq!(world.set_isr("t", &[1, 2, 0]), Err(IsrError::Ineligible(0)));
    let before = world.controller.image().offset();
    world.report_writable(0, false);
    assert_eq!(world.controller.image().offset(), before, "nothing new is said");
    world.report_writable(0, true);
    world.set_isr("t", &[1, 2, 0]).unwrap();
    assert_eq!(world.roles("t"), (1, vec![1, 2, 0], vec![]));
    // Another broker's directory is ignored.
    let other = world.controller.image().broker(1).unwrap().directory_id;
    let command = BrokerHeartbeat {
        broker_id: 2,
        broker_epoch: world.epoch_of(2),
        metadata_offset: before,
        want_fence: false,
        want_shut_down: false,
        offline_log_dirs: vec![other],
        now_ms: world.now_ms,
    };
    world.run(command).unwrap();
    assert!(world.controller.image().is_active(2));
}

#[test]
fn last_complete_replica_leads_until_writable_one_joins() {
    let mut world = world_with(3, &[0, 1, 2], 2);
    for id in [0, 1, 2] {
        world.report_writable(id, false);
    }
    assert_eq!(world.roles("t"), (2, vec![2], vec![1]), "2 can be read");
    world.report_writable(1, true);
    // A writable follower joins the ISR and takes over from 2.
    let state = world.set_isr("t", &[2, 1]).unwrap();
    assert_eq!((state.leader, &*state.isr), (1, &[1][..]));
    assert_eq!(world.roles("t"), (1, vec![1], vec![2]));
}

#[test]
fn eligible_replica_replaces_last_isr_member() {
    let mut world = world_with(2, &[0, 1], 2);
    world.set_isr("t", &[0]).unwrap();
    assert_eq!(world.roles("t"), (0, vec![0], vec![1]));
    world.report_writable(0, false);
    assert_eq!(world.roles("t"), (1, vec![1], vec![0]));
}

/// Topic deletion or expansion must not leave a readable partition leaderless.
#[test]
fn sole_replica_serves_reads_on_full_disk() {
    let mut world = world_with(2, &[0], 1);
    world.report_writable(0, false);
    assert_eq!(world.roles("t"), (0, vec![0], vec![]));
    // Restart with the same directory: initially fenced, and still full.
    let epoch = world.epoch_of(0);
    world.rejoin(0, epoch, 1);
    world.report_writable(0, false);
    assert_eq!(world.roles("t"), (0, vec![0], vec![]));
}
