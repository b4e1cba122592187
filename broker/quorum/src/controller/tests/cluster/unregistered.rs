//! Brokers that are unregistered, and those that register under their ids later.

use super::*;

#[test]
fn who_returns_after_it_with_an_empty_disk_cannot_lead() {
    let mut world = world_with(3, &[0, 1], 2);
    world.silence(&[1]);
    assert_eq!(world.roles("t"), (0, vec![0], vec![1]));
    world.run(UnregisterBroker { broker_id: 1 }).unwrap();
    assert_eq!(world.roles("t"), (0, vec![0], vec![]));
    world.silence(&[0]);
    world.come_back(1, -1, 77);
    assert_eq!(world.roles("t"), (-1, vec![], vec![0]));
    world.heartbeat(0, false);
    assert_eq!(world.roles("t").0, 0);
}

/// Earlier versions left unregistered brokers among the eligible ones.
#[test]
fn who_is_not_registered_counts_nowhere_when_it_comes() {
    let mut world = world_with(3, &[0, 1], 2);
    world.silence(&[1]);
    let gone = MetadataRecord::UnregisterBroker { broker_id: 1 };
    let image = world.controller.image().with(&[gone]).unwrap();
    world.controller.advance(Arc::new(image));
    assert_eq!(world.roles("t"), (0, vec![0], vec![1]));
    world.come_back(1, -1, 77);
    assert_eq!(world.roles("t"), (0, vec![0], vec![]));
}

/// Earlier versions unregistered brokers that were the only ones with some records.
#[test]
fn the_only_one_that_has_records_leads_again_after_an_earlier_version_unregistered_it() {
    for (remembers, leader) in [(3, 1), (-1, -1)] {
        let mut world = world_with(2, &[1], 1);
        world.silence(&[1]);
        assert_eq!(world.roles("t"), (-1, vec![], vec![1]));
        let gone = MetadataRecord::UnregisterBroker { broker_id: 1 };
        let image = world.controller.image().with(&[gone]).unwrap();
        world.controller.advance(Arc::new(image));
        world.come_back(1, remembers, 1);
        assert_eq!(world.roles("t").0, leader, "its folder remembers {remembers}");
    }
}

#[test]
fn the_last_that_has_everything_is_not_unregistered() {
    let mut world = world_with(2, &[0, 1], 1);
    let refused = |world: &mut World| world.run(UnregisterBroker { broker_id: 0 }).unwrap_err();
    world.silence(&[1]);
    let error = refused(&mut world);
    assert_eq!(error.code(), ErrorCode::INVALID_REQUEST);
    assert!(error.to_string().contains("t-0"), "{error}");
    world.silence(&[0, 1]);
    refused(&mut world);
    // Its folder turns out to be an old copy: it may be the best there is all the same.
    world.controller.settings.unclean_leader_election_enable = false;
    world.come_back(0, -1, 1);
    assert_eq!(world.roles("t"), (0, vec![0], vec![]));
    world.set_isr("t", &[0, 1]).unwrap_err();
    world.heartbeat(1, false);
    world.set_isr("t", &[0, 1]).unwrap();
    world.run(UnregisterBroker { broker_id: 0 }).unwrap();
    assert_eq!(world.roles("t"), (1, vec![1], vec![]));
}
