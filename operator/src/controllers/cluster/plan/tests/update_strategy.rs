//! External restarts with `kubectl rollout restart`.

use super::super::model::Model;

#[test]
fn external_restart_rolls_one_broker_at_a_time() {
    let mut model = Model::of(3);
    model.restarts_sets = true;
    model.pass(None);
    assert_eq!(model.down(), [0; 0], "no broker stops before its turn");
    model.run_passes();
    assert_eq!(model.log, ["restart 1", "restart 2", "restart 0"]);
}

#[test]
fn external_restart_is_safe_at_any_point_of_roll() {
    let rolled = || {
        let mut model = Model::of(3);
        model.version = 2;
        model
    };
    for at in 0..=rolled().run_passes() {
        let mut model = rolled();
        for pass in 0..=at {
            model.restarts_sets = pass == at;
            model.pass(None);
        }
        model.run_passes();
        assert!(model.pods.values().all(|pod| pod.version == 2 && !pod.outdated), "{at}");
    }
}
