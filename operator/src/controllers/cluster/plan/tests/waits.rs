//! A waiting step never blocks a step that it depends on.

use crds::Reason;

use super::super::Request;
use super::super::model::{Kill, World};
use super::replace::{asked, delete, some, until};

/// Marks a volume as lost and due for replacement.
fn lose(world: &mut World, id: i32) {
    let claim = world.volumes.get_mut(&id).unwrap();
    (claim.lost, claim.request) = (true, Some(Request::Safely));
    world.pods.get_mut(&id).unwrap().holds = false;
}

#[test]
fn a_corrected_spec_does_not_wait_for_a_volume_that_waits_for_it() {
    let mut world = World::of(4);
    world.pods.get_mut(&0).unwrap().crashing = true;
    // The deleted volume's data may be on the crashing broker.
    world.sole.insert(3);
    delete(&mut world, 3);
    assert_eq!(some(&mut world).reason(), Reason::PodFailing);
    world.version = 2;
    some(&mut world);
    assert_eq!(world.log, ["restart 0"]);
    world.sole.clear();
    world.run_passes();
    assert_eq!(world.volumes[&3].generation, 1);
}

#[test]
fn a_corrected_spec_does_not_wait_for_a_pod_that_never_ends() {
    let mut world = World::of(3);
    world.pods.get_mut(&0).unwrap().crashing = true;
    // The StatefulSet was deleted, and the pod's node is gone.
    world.pods.remove(&2);
    world.ending.insert(2, u8::MAX);
    world.version = 2;
    let verdict = some(&mut world);
    assert_eq!(world.log, ["restart 0"]);
    assert!(verdict.message().ends_with("waiting until the pods of that name are gone"));
}

#[test]
fn removes_dead_broker_while_restart_waits_for_its_replicas() {
    let mut world = World::of(4);
    world.pods.get_mut(&1).unwrap().crashing = true;
    (world.replicas, world.remove, world.version) = (3, vec![1], 2);
    world.run_passes();
    assert_eq!(world.ids(), [0, 2, 3]);
    assert_eq!(world.log[0], "remove 1");
}

#[test]
fn removes_dead_broker_while_replacement_waits_for_its_replicas() {
    let mut world = asked(4, 1);
    world.pods.get_mut(&3).unwrap().crashing = true;
    world.replicas = 3;
    world.run_passes();
    assert_eq!(world.log, ["remove 3", "empty 1"]);
}

#[test]
fn a_vote_is_given_back_while_a_replacement_waits_for_the_quorum() {
    let mut world = asked(3, 1);
    // Broker 2 is back with an empty disk: with its old vote, broker 1 cannot be spared.
    world.lost.insert(2);
    world.run_passes();
    assert_eq!((world.volumes[&1].generation, world.voters.len()), (1, 3));
}

#[test]
fn a_volume_that_is_lost_while_another_is_filled_is_replaced_too() {
    let mut world = asked(5, 1);
    until(&mut world, |world| world.volumes[&1].generation == 1);
    lose(&mut world, 3);
    world.run_passes();
    assert_eq!([1, 3].map(|id| world.volumes[&id].generation), [1, 1]);
}

#[test]
fn a_lost_volume_comes_before_one_that_works_and_waits_for_it() {
    // Cover both an intact claim and a deleted one still held by its pod.
    for kill in [Kill::Before, Kill::Within] {
        let mut world = asked(5, 1);
        until(&mut world, |world| !world.voters.contains(&1));
        world.pass(Some(kill));
        assert_eq!(world.volumes[&1].deleted, kill == Kill::Within);
        lose(&mut world, 3);
        world.run_passes();
        assert_eq!([1, 3].map(|id| world.volumes[&id].generation), [1, 1], "{kill:?}");
    }
}

#[test]
fn refills_volume_while_awaiting_user_action() {
    let mut world = asked(5, 1);
    until(&mut world, |world| world.volumes[&1].generation == 1);
    // `kubectl delete pvc data-demo-3`: its pod still holds it.
    world.volumes.get_mut(&3).unwrap().deleted = true;
    assert_eq!(some(&mut world).reason(), Reason::VolumeLost);
    assert_eq!(world.scaling.replacing, None, "broker 1 has recovered all data");
    world.volumes.get_mut(&3).unwrap().request = Some(Request::Safely);
    world.run_passes();
    assert_eq!(world.volumes[&3].generation, 1);
}

#[test]
fn failed_claim_creation_starts_no_other_replacement() {
    let mut world = World::of(5);
    world.no_claims = true;
    delete(&mut world, 1);
    delete(&mut world, 3);
    until(&mut world, |world| world.scaling.replacing.is_some());
    let first = world.scaling.clone();
    for _ in 0..10 {
        world.pass(None);
        assert_eq!(world.scaling, first);
    }
    world.no_claims = false;
    world.run_passes();
    assert_eq!([1, 3].map(|id| world.volumes[&id].generation), [1, 1]);
}
