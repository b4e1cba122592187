//! Feature levels after an upgrade.

use super::super::model::Model;
use super::KILLS;

/// Creates a cluster whose spec requests a newer version.
fn upgraded(brokers: i32) -> Model {
    Model { version: 2, ..Model::of(brokers) }
}

#[test]
fn raises_levels_after_all_brokers_upgrade() {
    for brokers in [1, 3] {
        let model = upgraded(brokers);
        let passes = model.clone().run_passes();
        for kill in KILLS {
            for at in 0..passes {
                let mut model = model.clone();
                model.run_passes_with(|pass| (pass == at).then_some(kill));
                assert_eq!(model.features, 2, "{brokers} brokers, {kill:?} {at}");
            }
        }
    }
}

#[test]
fn keeps_levels_while_pinned() {
    let mut model = upgraded(3);
    model.keep_features = true;
    model.run_passes();
    assert_eq!(model.features, 1);
    model.keep_features = false;
    model.run_passes();
    assert_eq!(model.features, 2);
}

#[test]
fn rejection_is_retried_without_blocking() {
    let mut model = upgraded(3);
    model.rejects_features = true;
    model.run_passes();
    assert_eq!((model.features, model.health.as_ref()), (1, None), "the cluster is ready");
    model.rejects_features = false;
    model.run_passes();
    assert_eq!(model.features, 2);
}

#[test]
fn brokers_without_feature_support_become_ready() {
    let mut model = upgraded(3);
    model.old_release = true;
    model.run_passes();
    assert_eq!((model.features, model.health), (1, None));
}

#[test]
fn waits_for_unregistered_broker() {
    let mut model = upgraded(3);
    model.fenced.insert(1);
    model.run_passes();
    assert_eq!(model.features, 1);
    model.fenced.clear();
    model.run_passes();
    assert_eq!(model.features, 2);
}
