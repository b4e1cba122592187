//! Brokers that receive replicas between unregistration and pod termination.

use crds::Reason;

use super::super::model::World;
use super::KILLS;
use super::replace::{some, until};
use crate::kubernetes::conditions::Verdict;

#[test]
fn drains_replicas_received_during_termination() {
    for kill in std::iter::once(None).chain(KILLS.map(Some)) {
        let mut world = World::of(2);
        (world.replicas, world.makes_topic) = (1, true);
        world.run_passes_with(|pass| kill.filter(|_| pass % 2 == 0));
        assert!(!world.makes_topic);
        assert_eq!((world.ids(), world.load[&0], world.load[&1]), (vec![0], 7, 0), "{kill:?}");
        assert_eq!(world.registered.iter().copied().collect::<Vec<_>>(), [0]);
    }
}

/// No other broker may restart until the removed broker's data is replicated.
#[test]
fn a_removed_broker_is_called_back_while_a_roll_waits_for_it() {
    let mut world = World::of(4);
    (world.replicas, world.makes_topic) = (3, true);
    until(&mut world, |world| world.ids().len() == 3 && world.ending.is_empty());
    assert!(world.sole.contains(&3), "{world:?}");
    world.version = 2;
    world.run_passes();
    assert_eq!((world.ids(), world.load[&3]), (vec![0, 1, 2], 0));
    assert!(world.pods.values().all(|pod| pod.version == 2), "{:?}", world.pods);
}

#[test]
fn reports_all_missing_claims_of_recalled_brokers() {
    let mut world = World::of(5);
    world.replicas = 3;
    until(&mut world, |world| world.ids().len() == 3);
    for id in [3, 4] {
        world.sole.insert(id);
        world.load.insert(id, 1);
        world.volumes.get_mut(&id).unwrap().gone = true;
    }
    let verdict = some(&mut world);
    assert!(matches!(verdict, Verdict::Stalled(Reason::ScaleDownBlocked, _)), "{verdict:?}");
    for claim in ["data-demo-3 is gone", "data-demo-4 is gone"] {
        assert!(verdict.message().contains(claim), "{verdict:?}");
    }
    // An administrator deletes the topics.
    world.sole.clear();
    world.load.extend([(3, 0), (4, 0)]);
    world.run_passes();
    assert_eq!(world.ids(), [0, 1, 2]);
}
