//! Feature levels after an upgrade.

use super::super::model::World;
use super::KILLS;

/// Creates a cluster whose spec requests a newer version.
fn upgraded(brokers: i32) -> World {
    World { version: 2, ..World::of(brokers) }
}

#[test]
fn raises_levels_after_all_brokers_upgrade() {
    for brokers in [1, 3] {
        let world = upgraded(brokers);
        let passes = world.clone().run_passes();
        for kill in KILLS {
            for at in 0..passes {
                let mut world = world.clone();
                world.run_passes_with(|pass| (pass == at).then_some(kill));
                assert_eq!(world.features, 2, "{brokers} brokers, {kill:?} {at}");
            }
        }
    }
}

#[test]
fn keeps_levels_while_pinned() {
    let mut world = upgraded(3);
    world.keep_features = true;
    world.run_passes();
    assert_eq!(world.features, 1);
    world.keep_features = false;
    world.run_passes();
    assert_eq!(world.features, 2);
}

#[test]
fn rejection_is_retried_without_blocking() {
    let mut world = upgraded(3);
    world.rejects_features = true;
    world.run_passes();
    assert_eq!((world.features, world.verdict.as_ref()), (1, None), "the cluster is ready");
    world.rejects_features = false;
    world.run_passes();
    assert_eq!(world.features, 2);
}

#[test]
fn brokers_without_feature_support_become_ready() {
    let mut world = upgraded(3);
    world.old_release = true;
    world.run_passes();
    assert_eq!((world.features, world.verdict), (1, None));
}

#[test]
fn waits_for_unregistered_broker() {
    let mut world = upgraded(3);
    world.fenced.insert(1);
    world.run_passes();
    assert_eq!(world.features, 1);
    world.fenced.clear();
    world.run_passes();
    assert_eq!(world.features, 2);
}
