//! Unclean elections where one replica is known to have lost its log.

use super::*;

/// 0 was the only one in sync, and is there again with an empty disk.
fn without_the_last_log() -> World {
    let mut world = world_with(4, &[0, 1, 2], 1);
    world.set_isr("t", &[0]).unwrap();
    world.silence(&[0]);
    world.come_back(0, -1, 77);
    assert_eq!(world.roles("t"), (-1, vec![], vec![]));
    world
}

fn elect(world: &mut World) -> i32 {
    let elect = ElectLeaders { unclean: true, partitions: Some(vec![("t".into(), 0)]) };
    assert_eq!(world.run(elect), [("t".to_owned(), 0, Ok(()))]);
    world.at("t").leader
}

#[test]
fn whoever_has_a_log_is_elected_first() {
    let mut world = without_the_last_log();
    assert_eq!(elect(&mut world), 1);
    assert_eq!(*world.at("t").replicas, [0, 1, 2], "0 stays the preferred leader");
    assert_eq!(*world.at("t").emptied_replicas, [0], "it has to be filled first");
    world.set_isr("t", &[1, 0]).unwrap();
    assert!(world.at("t").emptied_replicas.is_empty());
    assert_eq!(world.run(BalanceLeaders), 1);
    assert_eq!(world.at("t").leader, 0);
}

#[test]
fn another_order_of_the_replicas_makes_no_difference() {
    for order in [[0, 1, 2], [0, 2, 1], [2, 0, 1]] {
        let mut world = without_the_last_log();
        world.reassign("t", Some(&order)).unwrap();
        assert_ne!(elect(&mut world), 0, "{order:?}");
    }
}

#[test]
fn one_without_a_log_is_elected_when_nobody_else_is_there() {
    let mut world = without_the_last_log();
    world.silence(&[1, 2]);
    assert_eq!(elect(&mut world), 0);
    assert!(world.at("t").emptied_replicas.is_empty(), "the others are filled from it");
}

/// It comes by its own folder, and not by its registration.
#[test]
fn one_that_has_withdrawn_is_known_to_have_no_log() {
    let mut world = world_with(3, &[0, 1, 2], 1);
    let before = world.set_isr("t", &[0]).unwrap();
    world.withdraw(0, &before).unwrap();
    assert_eq!(world.roles("t"), (-1, vec![], vec![]));
    let image = world.controller.image();
    let records = image.to_records();
    let (offset, epoch) = (image.offset(), image.next_broker_epoch());
    let image = MetadataImage::from_snapshot(offset, epoch, &records).unwrap();
    world.controller.advance(Arc::new(image));
    assert_eq!(elect(&mut world), 1, "a snapshot has it as well");
}

/// It has fetched next to nothing yet, and stands before the old replicas.
#[test]
fn a_replica_that_a_reassignment_adds_has_no_log_yet() {
    let mut world = world_with(4, &[0, 1], 1);
    let before = world.set_isr("t", &[0]).unwrap();
    world.reassign("t", Some(&[0, 3])).unwrap();
    assert_eq!(*world.at("t").replicas, [0, 3, 1]);
    let before = PartitionImage { partition_epoch: world.at("t").partition_epoch, ..before };
    world.withdraw(0, &before).unwrap();
    assert_eq!(elect(&mut world), 1);
}

/// The usual case of a disk that is replaced: its broker was away for long before.
#[test]
fn a_disk_that_is_replaced_while_its_replica_is_out_of_sync_is_known_to_be_empty() {
    let mut world = world_with(3, &[0, 1, 2], 1);
    world.silence(&[0]);
    world.come_back(0, -1, 77);
    let before = world.set_isr("t", &[1]).unwrap();
    world.withdraw(1, &before).unwrap();
    assert_eq!(elect(&mut world), 2);
}

/// The power has failed everywhere, and 0 has lost its disk: it has no logs to open, so it is up before the others.
#[test]
fn one_without_a_log_waits_for_the_others_until_an_administrator_asks() {
    let mut world = world_with(3, &[0, 1, 2], 1);
    world.controller.settings.unclean_leader_election_enable = true;
    world.silence(&[0, 1, 2]);
    world.come_back(0, -1, 77);
    assert_eq!(world.at("t").leader, -1);
    assert_eq!(world.run(BalanceLeaders), 0);
    assert_eq!(elect(&mut world), 0);
}

#[test]
fn one_without_a_log_leads_where_no_replica_has_one() {
    let mut world = world_with(3, &[0, 1], 1);
    world.controller.settings.unclean_leader_election_enable = true;
    world.silence(&[0, 1]);
    world.come_back(0, -1, 77);
    assert_eq!(world.at("t").leader, -1);
    world.come_back(1, -1, 78);
    assert!(world.at("t").leader >= 0);
}

/// Nothing but an empty log can ever come back.
#[test]
fn an_empty_replica_leads_where_the_other_is_unregistered() {
    let mut world = world_with(2, &[0, 1], 1);
    world.controller.settings.unclean_leader_election_enable = true;
    world.set_isr("t", &[0]).unwrap();
    world.silence(&[1]);
    world.run(UnregisterBroker { broker_id: 1 }).unwrap();
    world.silence(&[0]);
    world.come_back(0, -1, 77);
    assert_eq!(world.at("t").leader, 0);
}
