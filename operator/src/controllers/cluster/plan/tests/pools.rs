//! Moves between pools, and dedicated controllers.

use super::super::Request;
use super::*;
use crate::clients::safety::Copies;

type Pools = &'static [(&'static str, i32)];

/// An edit of a settled cluster, and its expected result.
#[derive(Debug)]
struct Edit {
    brokers: i32,
    before: Pools,
    replicas: i32,
    after: Pools,
    nodes: &'static [i32],
    voters: &'static [i32],
}

const CONTROLLERS: Pools = &[("controllers", 3)];
const MOVE: Edit = Edit {
    brokers: 3,
    before: &[],
    replicas: 0,
    after: &[("fast", 3)],
    nodes: &[3, 4, 5],
    voters: &[3, 4, 5],
};
const ADD_CONTROLLERS: Edit =
    Edit { replicas: 3, after: CONTROLLERS, nodes: &[0, 1, 2, 3, 4, 5], ..MOVE };
const REMOVE_CONTROLLERS: Edit = Edit {
    before: CONTROLLERS,
    after: &[],
    nodes: &[0, 1, 2],
    voters: &[0, 1, 2],
    ..ADD_CONTROLLERS
};
const EDITS: [Edit; 11] = [
    MOVE,
    ADD_CONTROLLERS,
    REMOVE_CONTROLLERS,
    Edit { brokers: 1, after: &[("fast", 1)], nodes: &[1], voters: &[1], ..MOVE },
    Edit {
        brokers: 1,
        replicas: 1,
        after: &[("controllers", 1)],
        nodes: &[0, 1],
        voters: &[1],
        ..MOVE
    },
    Edit { brokers: 1, replicas: 1, nodes: &[0], voters: &[0], ..REMOVE_CONTROLLERS },
    Edit {
        after: &[("fast", 3), ("controllers", 3)],
        nodes: &[3, 4, 5, 6, 7, 8],
        voters: &[6, 7, 8],
        ..MOVE
    },
    Edit {
        after: &[("controllers-2", 3)],
        nodes: &[0, 1, 2, 6, 7, 8],
        voters: &[6, 7, 8],
        ..REMOVE_CONTROLLERS
    },
    Edit {
        after: &[("controllers", 5)],
        nodes: &[0, 1, 2, 3, 4, 5, 6, 7],
        voters: &[3, 4, 5, 6, 7],
        ..REMOVE_CONTROLLERS
    },
    Edit {
        after: &[("controllers", 2), ("controllers-2", 1)],
        nodes: &[0, 1, 2, 3, 4, 6],
        voters: &[3, 4, 6],
        ..REMOVE_CONTROLLERS
    },
    Edit {
        after: &[("controllers", 1), ("controllers-2", 2)],
        nodes: &[0, 1, 2, 3, 6, 7],
        voters: &[3, 6, 7],
        ..REMOVE_CONTROLLERS
    },
];

impl Edit {
    /// Returns the cluster right after the edit.
    fn begin(&self) -> World {
        let mut world = World::of(self.brokers);
        world.pools = self.before.to_vec();
        world.run_passes();
        world.log.clear();
        (world.replicas, world.pools) = (self.replicas, self.after.to_vec());
        world
    }

    fn check(&self, world: &World, what: &str) {
        assert_eq!(world.ids(), self.nodes, "{self:?} {what}");
        assert_eq!(Vec::from_iter(world.voters.clone()), self.voters, "{self:?} {what}");
        self.check_data(world, what);
        let restarts = world.log.iter().any(|entry| entry.starts_with("restart"));
        let adds_controllers = self.after.iter().any(|(name, _)| name.starts_with("controllers"));
        assert!(!restarts || adds_controllers, "{self:?} {what}");
    }

    fn check_data(&self, world: &World, what: &str) {
        assert_eq!(world.scaling, Scaling::default(), "{self:?} {what}");
        assert_eq!(Vec::from_iter(world.registered.clone()), world.ids(), "{self:?} {what}");
        let replicas: u64 = world.registered_brokers().iter().map(|id| world.load[id]).sum();
        assert_eq!(replicas, 3 * self.brokers as u64, "{self:?} {what}: replicas are lost");
    }
}

#[test]
fn moves_data_and_votes_despite_operator_crash_at_any_step() {
    for edit in EDITS {
        let start = edit.begin();
        let mut world = start.clone();
        let passes = world.run_passes();
        edit.check(&world, "without a crash");
        for kill in KILLS {
            for at in 0..passes {
                let mut world = start.clone();
                world.run_passes_with(|pass| (pass == at).then_some(kill));
                edit.check(&world, &format!("{kill:?} {at}"));
            }
            let mut world = start.clone();
            world.run_passes_with(|pass| (pass % 2 == 0).then_some(kill));
            edit.check(&world, &format!("{kill:?} always"));
        }
    }
}

#[test]
fn revert_at_any_step_restores_pools() {
    for edit in EDITS {
        let start = edit.begin();
        for at in 0..start.clone().run_passes() {
            let mut world = start.clone();
            for _ in 0..at {
                world.pass(None);
            }
            (world.replicas, world.pools) = (edit.brokers, edit.before.to_vec());
            world.run_passes();
            assert_eq!(world.ids(), start.ids(), "{edit:?} {at}");
            assert_eq!(world.voters, start.voters, "{edit:?} {at}");
            edit.check_data(&world, &format!("reverted at {at}"));
        }
    }
}

#[test]
fn quorum_never_shrinks_while_it_moves() {
    for edit in EDITS.iter().filter(|edit| edit.brokers == 3) {
        let mut world = edit.begin();
        while !world.pass(None) {
            assert!(world.voters.len() >= 3, "{edit:?}: {:?}", world.voters);
        }
    }
}

#[test]
fn replacing_all_controllers_never_leaves_one_broker_as_the_quorum() {
    let after = &[("controllers-2", 3)];
    let mut world = Edit { brokers: 1, replicas: 1, after, ..REMOVE_CONTROLLERS }.begin();
    assert!((0..40).all(|_| !world.pass(None) && world.voters.len() == 3), "{:?}", world.voters);
    world.pools.extend(CONTROLLERS);
    world.run_passes();
    world.pools = after.to_vec();
    world.run_passes();
    assert_eq!(world.voters, [4, 5, 6].into());
}

#[test]
fn brokers_do_not_vote_while_controllers_are_added() {
    let before = &[("controllers", 1)];
    let mut world = Edit { before, ..ADD_CONTROLLERS }.begin();
    while !world.pass(None) {
        assert!(world.voters.iter().all(|id| world.is_controller(*id)), "{:?}", world.voters);
    }
    assert_eq!(world.voters, [3, 4, 5].into());
}

#[test]
fn keeps_old_nodes_and_votes_while_new_pool_fails() {
    for edit in [MOVE, ADD_CONTROLLERS] {
        let failures: [fn(&mut World); 2] =
            [|world| world.no_votes = true, |world| world.bad = [world.version].into()];
        for fail in failures {
            let mut world = edit.begin();
            fail(&mut world);
            assert!((0..40).all(|_| !world.pass(None)), "{edit:?} is reported as ready");
            assert_eq!(world.ids(), [0, 1, 2, 3, 4, 5]);
            assert_eq!(world.voters, [0, 1, 2].into());
        }
    }
}

#[test]
fn removes_failed_voter_before_healthy_ones() {
    let mut world = Edit { after: &[("fast", 1)], ..MOVE }.begin();
    world.leader = 2;
    world.pods.get_mut(&0).unwrap().crashing = true;
    world.run_passes();
    assert_eq!(world.voters, [3].into());
}

#[test]
fn controllers_do_not_count_as_replicas_or_cause_a_rebalance() {
    let mut world = Edit { brokers: 2, replicas: 2, ..ADD_CONTROLLERS }.begin();
    world.load.extend([(0, 6), (1, 0)]);
    world.own_topics.insert("__consumer_offsets".into(), Copies { fewest: 1, most: 1 });
    world.run_passes();
    assert_eq!(world.log, ["__consumer_offsets: 2", "restart 1", "restart 0"]);
    assert_eq!(world.load[&0], 6);
}

#[test]
fn rolls_controllers_with_the_active_one_last() {
    let mut world = ADD_CONTROLLERS.begin();
    world.run_passes();
    assert_eq!(std::mem::take(&mut world.log), ["restart 1", "restart 2", "restart 0"]);
    (world.version, world.leader) = (2, 4);
    world.run_passes();
    assert_eq!(world.log, [0, 1, 2, 3, 5, 4].map(|id| format!("restart {id}")));
    assert_eq!(world.features, 2);
}

#[test]
fn controller_regains_its_vote_after_volume_replacement() {
    let mut world = ADD_CONTROLLERS.begin();
    world.run_passes();
    world.volumes.get_mut(&4).unwrap().request = Some(Request::Safely);
    while !world.pass(None) {
        assert!(world.voters.iter().all(|id| world.is_controller(*id)), "{:?}", world.voters);
    }
    assert_eq!((world.volumes[&4].generation, world.voters), (1, [3, 4, 5].into()));
}

#[test]
fn status_names_the_role_of_each_node() {
    let mut world = Edit { after: &[("fast", 1), ("controllers", 3)], ..MOVE }.begin();
    world.pass(None);
    assert_eq!(world.verdict.unwrap().message(), "creating broker 3 and controllers 4, 5, 6");
}
