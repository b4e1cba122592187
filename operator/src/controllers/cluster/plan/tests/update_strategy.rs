//! External restarts with `kubectl rollout restart`.

use super::super::model::World;

#[test]
fn external_restart_rolls_one_broker_at_a_time() {
    let mut world = World::of(3);
    world.restarts_sets = true;
    world.pass(None);
    assert_eq!(world.down(), [0; 0], "no broker stops before its turn");
    world.run_passes();
    assert_eq!(world.log, ["restart 1", "restart 2", "restart 0"]);
}

#[test]
fn external_restart_is_safe_at_any_point_of_roll() {
    let rolled = || {
        let mut world = World::of(3);
        world.version = 2;
        world
    };
    for at in 0..=rolled().run_passes() {
        let mut world = rolled();
        for pass in 0..=at {
            world.restarts_sets = pass == at;
            world.pass(None);
        }
        world.run_passes();
        assert!(world.pods.values().all(|pod| pod.version == 2 && !pod.outdated), "{at}");
    }
}
