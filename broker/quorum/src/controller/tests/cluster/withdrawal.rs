//! Tests for replicas whose log is lost or cannot be opened.

use super::*;

impl World {
    /// Withdraws broker `id` from partition 0, based on the state it knows.
    pub(super) fn withdraw(
        &mut self,
        id: i32,
        known: &PartitionImage,
    ) -> Result<PartitionImage, IsrError> {
        let isr = known.isr.iter().filter(|of| **of != id);
        let command = AlterPartition {
            broker_id: id,
            broker_epoch: self.epoch_of(id),
            partitions: vec![IsrChange {
                topic_id: self.controller.image().topic("t").unwrap().id,
                partition: 0,
                leader_epoch: known.leader_epoch,
                partition_epoch: known.partition_epoch,
                isr: isr.map(|id| (*id, -1)).collect(),
            }],
        };
        self.run(command).unwrap().remove(0)
    }
}

#[test]
fn withdrawing_leader_loses_leadership_and_eligibility() {
    let mut world = world_with(3, &[0, 1, 2], 2);
    world.set_isr("t", &[0, 1]).unwrap();
    let before = world.at("t").clone();
    world.withdraw(0, &before).unwrap();
    assert_eq!(world.roles("t"), (1, vec![1], vec![]));
    assert_eq!(world.at("t").leader_epoch, before.leader_epoch + 1);
    // The replica has caught up by the time the duplicate request arrives.
    world.set_isr("t", &[1, 0]).unwrap();
    world.withdraw(0, &before).unwrap_err();
    assert_eq!(world.roles("t"), (1, vec![1, 0], vec![]));
}

/// The followers would silently truncate to its empty log.
#[test]
fn withdrawn_eligible_replica_is_not_elected() {
    let mut world = world_with(3, &[0, 1, 2], 2);
    world.set_isr("t", &[0, 1]).unwrap();
    world.silence(&[0]);
    assert_eq!(world.roles("t"), (1, vec![1], vec![0]));
    let before = world.at("t").clone();
    world.withdraw(0, &before).unwrap();
    assert_eq!(world.roles("t"), (1, vec![1], vec![]));
    world.withdraw(1, &world.at("t").clone()).unwrap();
    assert_eq!(world.roles("t"), (-1, vec![], vec![]));
    world.heartbeat(2, false);
    assert_eq!(world.at("t").leader, -1, "what 2 lacks may have been committed");
}

#[test]
fn replica_can_withdraw_only_itself() {
    let mut world = world_with(4, &[0, 1, 2], 2);
    let before = world.at("t").clone();
    assert!(matches!(world.withdraw(3, &before), Err(IsrError::Fenced(_))));
    assert!(matches!(world.set_isr("t", &[1]), Err(IsrError::Invalid(_))));
    assert_eq!(*world.at("t"), before);
}
