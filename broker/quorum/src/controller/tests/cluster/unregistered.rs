//! Tests for unregistered brokers and the reuse of their ids.

use super::*;

#[test]
fn reused_id_with_empty_disk_cannot_lead() {
    let mut world = world_with(3, &[0, 1], 2);
    world.silence(&[1]);
    assert_eq!(world.roles("t"), (0, vec![0], vec![1]));
    world.run(UnregisterBroker { broker_id: 1 }).unwrap();
    assert_eq!(world.roles("t"), (0, vec![0], vec![]));
    world.silence(&[0]);
    world.rejoin(1, -1, 77);
    assert_eq!(world.roles("t"), (-1, vec![], vec![0]));
    world.heartbeat(0, false);
    assert_eq!(world.roles("t").0, 0);
}

/// Earlier versions left unregistered brokers in the ELR.
#[test]
fn unknown_broker_loses_eligibility_on_registration() {
    let mut world = world_with(3, &[0, 1], 2);
    world.silence(&[1]);
    let gone = MetadataRecord::UnregisterBroker { broker_id: 1 };
    let image = world.controller.image().with(&[gone]).unwrap();
    world.controller.advance(Arc::new(image));
    assert_eq!(world.roles("t"), (0, vec![0], vec![1]));
    world.rejoin(1, -1, 77);
    assert_eq!(world.roles("t"), (0, vec![0], vec![]));
}

/// Earlier versions could unregister a broker with the only copy of some records.
#[test]
fn sole_copy_unregistered_by_older_version_leads_again() {
    for (remembers, leader) in [(3, 1), (-1, -1)] {
        let mut world = world_with(2, &[1], 1);
        world.silence(&[1]);
        assert_eq!(world.roles("t"), (-1, vec![], vec![1]));
        let gone = MetadataRecord::UnregisterBroker { broker_id: 1 };
        let image = world.controller.image().with(&[gone]).unwrap();
        world.controller.advance(Arc::new(image));
        world.rejoin(1, remembers, 1);
        assert_eq!(world.roles("t").0, leader, "its directory remembers {remembers}");
    }
}

#[test]
fn rejects_unregistering_last_complete_replica() {
    let mut world = world_with(2, &[0, 1], 1);
    let rejected = |world: &mut World| world.run(UnregisterBroker { broker_id: 0 }).unwrap_err();
    world.silence(&[1]);
    let error = rejected(&mut world);
    assert_eq!(error.code(), ErrorCode::INVALID_REQUEST);
    assert!(error.to_string().contains("t-0"), "{error}");
    world.silence(&[0, 1]);
    rejected(&mut world);
    // Its directory is a stale copy, but may still be the best available.
    world.controller.settings.unclean_leader_election_enable = false;
    world.rejoin(0, -1, 1);
    assert_eq!(world.roles("t"), (0, vec![0], vec![]));
    world.set_isr("t", &[0, 1]).unwrap_err();
    world.heartbeat(1, false);
    world.set_isr("t", &[0, 1]).unwrap();
    world.run(UnregisterBroker { broker_id: 0 }).unwrap();
    assert_eq!(world.roles("t"), (1, vec![1], vec![]));
}
