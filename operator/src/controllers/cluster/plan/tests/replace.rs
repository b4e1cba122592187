//! Volume replacement.

use crds::{Reason, Scaling};

use super::super::Request;
use super::super::model::{Kill, World};
use super::KILLS;
use crate::cluster_info::identity::voter_count;
use crate::kubernetes::conditions::Verdict;

pub(super) fn asked(brokers: i32, id: i32) -> World {
    let mut world = World::of(brokers);
    world.volumes.get_mut(&id).unwrap().request = Some(Request::Safely);
    world
}

/// A volume is gone, and its broker does not work.
fn lost(brokers: i32, id: i32) -> World {
    let mut world = World::of(brokers);
    world.volumes.get_mut(&id).unwrap().lost = true;
    world.pods.get_mut(&id).unwrap().holds = false;
    world.replace_lost = true;
    world
}

pub(super) fn until(world: &mut World, is_so: impl Fn(&World) -> bool) {
    for _ in 0..100 {
        if is_so(world) {
            return;
        }
        world.pass(None);
    }
    panic!("it never is: {:?} {world:?}", world.verdict);
}

/// Reconciles a few times and returns the last verdict.
pub(super) fn some(world: &mut World) -> Verdict {
    for _ in 0..20 {
        world.pass(None);
    }
    world.verdict.clone().expect("no verdict")
}

fn check(world: &World, brokers: usize, id: i32, what: &str) {
    assert_eq!(world.volumes[&id].generation, 1, "{what}");
    let others = world.volumes.iter().filter(|(other, _)| **other != id);
    assert!(others.clone().all(|(_, claim)| claim.generation == 0), "{what}");
    assert_eq!(world.ids().len(), brokers, "{what}");
    assert_eq!(world.voters.len(), voter_count(brokers), "{what}: {:?} vote", world.voters);
    assert_eq!(world.scaling, Scaling::default(), "{what}");
    let mut log = world.log.clone();
    log.dedup();
    // The first of two brokers was the sole initial voter, and would bootstrap again.
    let learns = (brokers == 2 && id == 0).then(|| format!("restart {id}"));
    let expected: Vec<String> = learns.into_iter().chain([format!("empty {id}")]).collect();
    assert_eq!(log, expected, "{what}");
}

#[test]
fn a_volume_is_replaced_and_filled_wherever_the_operator_is_killed() {
    // These include the active controller and a sole voter.
    let worlds = [(2, 0), (2, 1), (3, 0), (3, 2), (5, 0), (5, 4)];
    for (brokers, id) in worlds {
        for begin in [asked, lost] {
            if brokers == 2 && id == 0 && begin(2, 0).replace_lost {
                continue;
            }
            let passes = begin(brokers, id).run_passes();
            for kill in KILLS {
                for at in 0..passes {
                    let mut world = begin(brokers, id);
                    world.run_passes_with(|pass| (pass == at).then_some(kill));
                    check(
                        &world,
                        brokers as usize,
                        id,
                        &format!("{id} of {brokers}, {kill:?} {at}"),
                    );
                }
                let mut world = begin(brokers, id);
                world.run_passes_with(|pass| (pass % 2 == 0).then_some(kill));
                check(&world, brokers as usize, id, &format!("{id} of {brokers}, {kill:?} always"));
            }
        }
    }
}

#[test]
fn lost_volume_requires_user_action_by_default() {
    let mut world = lost(3, 1);
    world.replace_lost = false;
    let verdict = some(&mut world);
    assert!(matches!(verdict, Verdict::Stalled(Reason::VolumeLost, _)), "{verdict:?}");
    assert!(
        verdict
            .message()
            .contains("kubectl annotate pvc data-demo-1 vltava.dev/replace-volume=true")
    );
    assert_eq!(world.log, [""; 0]);
    world.volumes.get_mut(&1).unwrap().request = Some(Request::Safely);
    world.run_passes();
    check(&world, 3, 1, "when asked");
}

#[test]
fn deletes_only_copy_only_with_force() {
    for mut world in [asked(3, 1), lost(3, 1)] {
        world.sole.insert(1);
        // Wait while another broker may still have the missing data.
        let other = world.clone().pods.remove(&2).unwrap();
        world.pods.get_mut(&2).unwrap().recovering = true;
        let verdict = some(&mut world);
        assert!(matches!(verdict, Verdict::Working(..)), "{verdict:?}");
        world.pods.insert(2, other);
        let verdict = some(&mut world);
        assert!(matches!(verdict, Verdict::Stalled(Reason::ReplaceBlocked, _)), "{verdict:?}");
        assert!(verdict.message().contains("partitions of topic orders are in sync nowhere else"));
        assert_eq!((world.log.len(), world.voters.len()), (0, 3));
        world.volumes.get_mut(&1).unwrap().request = Some(Request::Anyway);
        world.run_passes();
        check(&world, 3, 1, "by force");
    }
}

#[test]
fn forced_data_loss_is_reported_and_not_awaited() {
    let mut world = asked(3, 1);
    world.sole.insert(1);
    world.volumes.get_mut(&1).unwrap().request = Some(Request::Anyway);
    let mut older = world.clone();
    until(&mut world, |world| world.volumes[&1].generation == 1);
    until(&mut world, |world| world.scaling.replacing.is_none());
    let verdict = world.verdict.clone().unwrap();
    assert!(matches!(verdict, Verdict::Stalled(Reason::VolumeLost, _)), "{verdict:?}");
    let text = "broker 1 has recovered all data that others have; partitions of topic orders have no \
     leader: an unclean election";
    assert!(verdict.message().starts_with(text), "{verdict:?}");
    world.run_passes();

    // Older brokers do not distinguish lost replicas from lagging ones.
    older.counts_all_as_behind = true;
    let verdict = some(&mut older);
    assert!(verdict.message().contains("1 of 3 replicas are not in sync yet; if this persists,"));
    older.unelectable.clear();
    older.run_passes();
}

#[test]
fn missing_response_counts_as_unsafe() {
    for mut world in [asked(3, 1), lost(3, 1)] {
        for begun in [false, true] {
            if begun {
                world.pass(None);
                assert!(world.scaling.replacing.is_some());
            }
            for old_release in [false, true] {
                (world.silent, world.old_release) = (!old_release, old_release);
                let verdict = some(&mut world);
                assert_eq!(verdict.reason(), Reason::SafetyUnknown);
                assert_eq!((world.log.len(), world.volumes[&1].deleted), (0, false));
            }
            (world.silent, world.old_release) = (false, false);
        }
        world.run_passes();
        check(&world, 3, 1, "when they answer");
    }
}

#[test]
fn healthy_broker_keeps_volume_while_another_is_down() {
    let mut world = asked(3, 1);
    world.pods.get_mut(&2).unwrap().evicted = true;
    let verdict = some(&mut world);
    assert_eq!(
        verdict.message(),
        "replacing the volume of broker 1 waits until pod demo-2-0 is ready"
    );
    assert_eq!(world.log, [""; 0]);
    world.pods.get_mut(&2).unwrap().evicted = false;
    world.run_passes();
    check(&world, 3, 1, "when no broker is offline");
}

#[test]
fn replaces_one_volume_at_a_time() {
    let mut world = asked(5, 1);
    world.volumes.get_mut(&3).unwrap().request = Some(Request::Safely);
    world.run_passes();
    assert_eq!(world.log, ["empty 1", "empty 3"]);
}

#[test]
fn reports_progress_and_stays_unready_until_done() {
    let mut world = asked(3, 2);
    let mut said = Vec::new();
    for _ in 0..100 {
        if world.pass(None) {
            break;
        }
        let text = world.verdict.as_ref().unwrap().message().to_owned();
        if said.last() != Some(&text) {
            said.push(text);
        }
    }
    for part in [
        "broker 2 stops voting in the metadata quorum",
        "replacing the volume of broker 2: it is deleted, and an empty one takes its place",
        "replacing the volume of broker 2; 2 of 3 brokers ready; pod demo-2-0 is starting",
        "broker 2 becomes a voter of the metadata quorum",
        "replacing the volume of broker 2: 1 of 3 replicas are not in sync yet",
    ] {
        assert!(said.iter().any(|text| text == part), "{part} of {said:#?}");
    }
}

#[test]
fn with_spare_brokers_another_one_takes_the_vote_over() {
    let mut world = World::of(5);
    world.voters.remove(&4);
    world.voters.remove(&3);
    world.first_voters = 3;
    world.volumes.get_mut(&1).unwrap().request = Some(Request::Safely);
    until(&mut world, |world| world.volumes[&1].generation == 1);
    // A voter is added only if there would be too few without the departing one.
    assert_eq!(world.voters.iter().copied().collect::<Vec<_>>(), [0, 2, 3]);
    world.run_passes();
    assert_eq!(world.voters.iter().copied().collect::<Vec<_>>(), [0, 2, 3]);
}

#[test]
fn cancelling_before_deletion_keeps_volume() {
    let mut world = asked(3, 1);
    until(&mut world, |world| !world.voters.contains(&1));
    world.volumes.get_mut(&1).unwrap().request = None;
    world.run_passes();
    assert_eq!(world.volumes[&1].generation, 0);
    assert_eq!((world.log.len(), world.voters.len()), (0, 3));
}

#[test]
fn departing_broker_needs_no_new_volume() {
    let mut world = asked(4, 1);
    world.pass(None);
    (world.replicas, world.remove) = (3, vec![1]);
    world.run_passes();
    assert_eq!(world.log, ["remove 1"]);
}

#[test]
fn replaces_lost_replacement_volume() {
    let mut world = lost(3, 1);
    until(&mut world, |world| world.volumes[&1].generation == 1);
    world.volumes.get_mut(&1).unwrap().lost = true;
    world.pods.get_mut(&1).unwrap().holds = false;
    world.run_passes_with(|pass| (pass % 2 == 0).then_some(Kill::Within));
    assert_eq!(world.volumes[&1].generation, 2);
    assert_eq!(world.voters.len(), 3);
}

#[test]
fn the_only_broker_is_emptied_only_by_force() {
    let mut gone = lost(1, 0);
    (gone.replace_lost, gone.silent) = (false, true);
    let verdict = some(&mut gone);
    assert!(matches!(verdict, Verdict::Stalled(Reason::VolumeLost, _)), "{verdict:?}");
    assert!(verdict.message().ends_with("replace-volume=force"), "{verdict:?}");
    let mut world = asked(1, 0);
    let verdict = some(&mut world);
    assert_eq!(verdict.reason(), Reason::ReplaceBlocked);
    world.volumes.get_mut(&0).unwrap().request = Some(Request::Anyway);
    world.silent = true;
    for _ in 0..4 {
        world.pass(None);
    }
    world.silent = false;
    world.run_passes();
    assert_eq!(world.volumes[&0].generation, 1);
}

#[test]
fn replacement_survives_scaling() {
    let mut grown = asked(3, 1);
    until(&mut grown, |world| world.volumes[&1].generation == 1);
    grown.replicas = 4;
    let mut back = World::of(4);
    (back.replicas, back.remove) = (3, vec![3]);
    back.pass(None);
    back.volumes.get_mut(&1).unwrap().request = Some(Request::Safely);
    until(&mut back, |world| world.volumes[&1].generation == 1);
    assert_eq!(back.scaling.removing, [3]);
    (back.replicas, back.remove) = (4, Vec::new());
    let mut shrunk = asked(5, 1);
    until(&mut shrunk, |world| world.volumes[&1].generation == 1);
    // A failed broker is removed first.
    shrunk.pods.get_mut(&4).unwrap().crashing = true;
    shrunk.replicas = 4;
    for mut world in [grown, back, shrunk] {
        // Longer than any other step. The model checks that Ready is not reported early.
        world.behind.insert(1, 60);
        assert!(world.run_passes() > 60);
        assert_eq!(world.ids().len(), 4);
    }
}

#[test]
fn rechecks_safety_before_deleting_pod_of_terminating_claim() {
    let mut world = asked(3, 1);
    until(&mut world, |world| !world.voters.contains(&1));
    // The operator crashes between deleting the claim and the pod.
    world.pass(Some(Kill::Within));
    assert!(world.volumes[&1].deleted && world.pods[&1].holds, "{:?}", world.verdict);
    // Before it is back, broker 1 becomes the only one in sync, and broker 2 goes down.
    world.sole.insert(1);
    world.pods.get_mut(&2).unwrap().recovering = true;
    some(&mut world);
    assert_eq!(world.volumes[&1].generation, 0, "the only copy is gone: {:?}", world.log);
    world.pods.get_mut(&2).unwrap().recovering = false;
    assert_eq!(some(&mut world).reason(), Reason::ReplaceBlocked);
    world.sole.clear();
    world.run_passes();
    check(&world, 3, 1, "once the others have everything");
}

#[test]
fn restart_never_finalizes_manually_deleted_claim() {
    for brokers in [1, 3] {
        for crashing in [false, true] {
            let mut world = World::of(brokers);
            // `kubectl delete pvc data-demo-0`: Kubernetes keeps it while the pod is there.
            world.volumes.get_mut(&0).unwrap().deleted = true;
            world.pods.get_mut(&0).unwrap().crashing = crashing;
            world.version = 2;
            let verdict = some(&mut world);
            assert!(matches!(verdict, Verdict::Stalled(Reason::VolumeLost, _)), "{verdict:?}");
            assert!(verdict.message().starts_with("PersistentVolumeClaim data-demo-0 was deleted"));
            assert_eq!(world.log, [""; 0], "{brokers} brokers, crashing: {crashing}");
        }
    }
}

#[test]
fn replaces_deleted_volume_on_request() {
    let mut world = World::of(3);
    world.volumes.get_mut(&1).unwrap().deleted = true;
    world.version = 2;
    some(&mut world);
    world.volumes.get_mut(&1).unwrap().request = Some(Request::Safely);
    until(&mut world, |world| world.volumes[&1].generation == 1);
    assert_eq!(world.log[0], "empty 1", "{:?}", world.log);
    world.run_passes();
    assert_eq!(world.volumes[&1].generation, 1);
}

#[test]
fn configures_join_before_deleting_volume() {
    for begin in [asked, lost] {
        let mut world = begin(3, 1);
        // Its StatefulSet is from an older release of the operator.
        world.pods.get_mut(&1).unwrap().joins = false;
        world.run_passes();
        let mut log = world.log.clone();
        log.dedup();
        assert_eq!(log, ["restart 1", "empty 1"]);
    }
}

#[test]
fn manually_deleted_volume_never_causes_second_bootstrap() {
    let gone = |world: &mut World, id: i32| {
        world.volumes.get_mut(&id).unwrap().deleted = true;
        world.pods.get_mut(&id).unwrap().holds = false;
    };
    // A sole initial voter whose StatefulSet still lists only itself.
    let mut grown = World::of(1);
    grown.replicas = 3;
    grown.run_passes();
    grown.pods.get_mut(&0).unwrap().joins = false;
    gone(&mut grown, 0);
    (grown.leader, grown.sole) = (1, [].into());
    grown.run_passes();
    assert_eq!((grown.volumes[&0].generation, grown.ids().len()), (1, 3));
    assert!(grown.pods[&0].joins);

    let mut alone = World::of(1);
    gone(&mut alone, 0);
    (alone.pods.get_mut(&0).unwrap().starting, alone.silent) = (1, true);
    let verdict = some(&mut alone);
    assert!(matches!(verdict, Verdict::Stalled(Reason::VolumeLost, _)), "{verdict:?}");
    let command = "kubectl annotate --overwrite pod demo-0-0 vltava.dev/replace-volume=force";
    assert!(verdict.message().ends_with(command), "{verdict:?}");
    assert_eq!(alone.volumes[&0].generation, 0);
    alone.pods.get_mut(&0).unwrap().given_up = true;
    alone.run_passes();
    assert_eq!((alone.volumes[&0].generation, alone.founded), (1, false));
}

#[test]
fn reports_remedy_when_broker_cannot_find_cluster() {
    let mut world = World::of(1);
    // The broker has been running longer than log recovery should take.
    world.unready.insert(0);
    let verdict = some(&mut world);
    assert_eq!(verdict.reason(), Reason::PodsNotReady);
    // A directory that was used to join cannot be used to bootstrap.
    let command = "kubectl annotate --overwrite pvc data-demo-0 vltava.dev/replace-volume=force";
    assert!(verdict.message().ends_with(command), "{verdict:?}");
    let mut one_of_three = World::of(3);
    one_of_three.unready.insert(0);
    assert!(!some(&mut one_of_three).message().contains("configmap"));
}

/// Deletes a volume and its pod.
pub(super) fn delete(world: &mut World, id: i32) {
    world.volumes.get_mut(&id).unwrap().deleted = true;
    world.pods.get_mut(&id).unwrap().holds = false;
    world.pass(None);
}

#[test]
fn deleted_volume_with_only_copy_can_be_restored() {
    let mut world = World::of(3);
    world.sole.insert(1);
    delete(&mut world, 1);
    let verdict = some(&mut world);
    assert!(matches!(verdict, Verdict::Stalled(Reason::ReplaceBlocked, _)), "{verdict:?}");
    let text = "restore PersistentVolumeClaim data-demo-1, which was deleted, or, if they may be lost: \
                kubectl annotate --overwrite pod demo-1-0 vltava.dev/replace-volume=force";
    assert!(verdict.message().ends_with(text), "{verdict:?}");
    let mut given_up = world.clone();
    put_back(&mut world, 1);
    world.run_passes();
    assert_eq!(world.volumes[&1].generation, 0);
    given_up.pods.get_mut(&1).unwrap().given_up = true;
    given_up.run_passes();
    assert_eq!(given_up.volumes[&1].generation, 1);
}

fn put_back(world: &mut World, id: i32) {
    let claim = world.volumes.get_mut(&id).unwrap();
    (claim.deleted, claim.gone) = (false, false);
    world.pods.get_mut(&id).unwrap().holds = true;
}

#[test]
fn adopts_volume_restored_during_replacement() {
    let mut world = World::of(3);
    delete(&mut world, 1);
    until(&mut world, |world| world.scaling.replacing.is_some());
    // Its PersistentVolume was kept, and the new claim is bound to it.
    put_back(&mut world, 1);
    world.run_passes();
    assert_eq!((world.volumes[&1].generation, &world.scaling), (0, &Scaling::default()));
}

#[test]
fn several_deleted_volumes_are_filled_one_after_the_other() {
    for kill in [None, Some(Kill::Before), Some(Kill::Within), Some(Kill::After)] {
        let mut world = World::of(5);
        for id in [1, 3] {
            world.volumes.get_mut(&id).unwrap().deleted = true;
            world.pods.get_mut(&id).unwrap().holds = false;
        }
        world.run_passes_with(|pass| kill.filter(|_| pass % 2 == 0));
        let generations = [0, 1, 2, 3, 4].map(|id| world.volumes[&id].generation);
        assert_eq!(generations, [0, 1, 0, 1, 0], "{kill:?}");
    }
}

/// Neither broker can supply the other's data.
#[test]
fn two_volumes_that_are_gone_do_not_wait_for_each_other() {
    let mut deleted = World::of(5);
    for id in [1, 3] {
        deleted.sole.insert(id);
        delete(&mut deleted, id);
    }
    let mut away = World::of(5);
    (away.replace_lost, away.sole) = (true, [1, 3].into());
    for id in [1, 3] {
        away.volumes.get_mut(&id).unwrap().lost = true;
        away.pods.get_mut(&id).unwrap().holds = false;
    }
    for mut world in [away, deleted] {
        let verdict = some(&mut world);
        assert!(matches!(verdict, Verdict::Stalled(Reason::ReplaceBlocked, _)), "{verdict:?}");
        assert!(verdict.message().ends_with("vltava.dev/replace-volume=force"), "{verdict:?}");
    }
}

#[test]
fn replacement_does_not_recreate_other_deleted_volume() {
    let mut world = World::of(5);
    world.sole.insert(3);
    delete(&mut world, 1);
    until(&mut world, |world| world.scaling.replacing.is_some());
    delete(&mut world, 3);
    let verdict = some(&mut world);
    assert!(matches!(verdict, Verdict::Stalled(Reason::ReplaceBlocked, _)), "{verdict:?}");
    assert_eq!((world.volumes[&1].generation, world.volumes[&3].generation), (1, 0));
}

#[test]
fn volume_awaiting_user_does_not_block_others() {
    let mut world = World::of(5);
    world.sole.insert(1);
    for id in [1, 3] {
        world.volumes.get_mut(&id).unwrap().deleted = true;
        world.pods.get_mut(&id).unwrap().holds = false;
    }
    let verdict = some(&mut world);
    assert!(matches!(verdict, Verdict::Stalled(Reason::ReplaceBlocked, _)), "{verdict:?}");
    assert_eq!((world.volumes[&1].generation, world.volumes[&3].generation), (0, 1));
}

#[test]
fn reports_remedy_when_most_volumes_are_lost() {
    let mut most = World::of(3);
    // The only remaining broker has long failed to find its peers.
    (most.unready, most.leaderless) = ([2].into(), true);
    // Without any volume no pod runs.
    let mut all = World::of(3);
    (all.silent, all.leaderless) = (true, false);
    delete(&mut all, 2);
    for mut world in [most, all] {
        delete(&mut world, 0);
        delete(&mut world, 1);
        let verdict = some(&mut world);
        assert_eq!(verdict.reason(), Reason::SafetyUnknown);
        for part in
            ["data-demo-0 was deleted: restore it", "ConfigMap demo-identity, and apply it again"]
        {
            assert!(verdict.message().contains(part), "{verdict:?}");
        }
    }
}
