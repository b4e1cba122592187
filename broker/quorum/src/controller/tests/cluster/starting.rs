//! Tests for registered brokers that are still loading logs or never finish starting.

use super::*;

impl World {
    /// Advances two sessions, with heartbeats from all active brokers except `silent`.
    fn wait_two_sessions(&mut self, silent: &[i32]) {
        for _ in 0..5 {
            self.now_ms += SESSION_MS / 2;
            self.heartbeat_all_except(silent);
            self.run(FenceSilentBrokers { now_ms: self.now_ms });
        }
    }

    /// Restarts broker `id` without data loss.
    fn register_without_loss(&mut self, id: i32) {
        let directory = self.controller.image().broker(id).unwrap().directory_id;
        self.reregister(id, self.epoch_of(id), directory.0[0]);
    }
}

/// All have lost power. 0 is the last in sync, 1 is eligible, 2 is neither.
fn after_power_loss() -> World {
    let mut world = world_with(3, &[0, 1, 2], 2);
    world.silence(&[2]);
    world.silence(&[1, 2]);
    assert_eq!(world.roles("t"), (0, vec![0], vec![1]));
    world
}

#[test]
fn elects_live_eligible_replica_when_last_isr_member_registers() {
    let mut world = after_power_loss();
    world.heartbeat(1, false);
    assert_eq!(world.roles("t"), (0, vec![0], vec![1]), "0 leads and is up");
    world.register_without_loss(0);
    assert_eq!(world.roles("t"), (1, vec![1], vec![0]));
}

#[test]
fn elects_eligible_replica_that_starts_before_last_isr_member() {
    let mut world = after_power_loss();
    world.register_without_loss(0);
    assert_eq!(world.roles("t"), (0, vec![0], vec![1]), "no other broker is up");
    world.heartbeat(2, false);
    assert_eq!(world.roles("t").0, 0, "2 may lack records");
    world.heartbeat(1, false);
    assert_eq!(world.roles("t"), (1, vec![1], vec![0]));
}

#[test]
fn sole_replica_stays_leader_while_loading_logs() {
    let mut world = world_with(2, &[0], 1);
    world.register_without_loss(0);
    let before = world.at("t").clone();
    world.wait_two_sessions(&[0]);
    world.heartbeat(0, false);
    assert_eq!((world.at("t"), before.leader), (&before, 0));
}

/// No other replica is complete, but a manual election requires a leaderless partition.
#[test]
fn broker_dying_before_first_heartbeat_loses_leadership() {
    for unclean in [false, true] {
        let mut world = world_with(3, &[0, 1, 2], 1);
        world.controller.settings.unclean_leader_election_enable = unclean;
        world.set_isr("t", &[0]).unwrap();
        world.register_without_loss(0);
        assert_eq!(world.roles("t"), (0, vec![0], vec![]));
        world.wait_two_sessions(&[0]);
        assert_eq!(world.roles("t"), (-1, vec![], vec![0]), "it may still open its logs");
        world.heartbeat(0, false);
        assert_eq!(world.roles("t"), (0, vec![0], vec![]));

        world.register_without_loss(0);
        world.controller.begin_term();
        world.wait_two_sessions(&[0]);
        assert_eq!(world.roles("t").0, -1, "a new controller finds it as well");
        assert_eq!(world.run(BalanceLeaders), usize::from(unclean));
        if unclean {
            assert_eq!(world.at("t").leader, 1);
            continue;
        }
        let elect = ElectLeaders { unclean: true, partitions: Some(vec![("t".into(), 0)]) };
        assert_eq!(world.run(elect), [("t".to_owned(), 0, Ok(()))]);
        assert_eq!(world.at("t").leader, 1);
    }
}

/// 0 is alive and has everything; 2 may lack records.
#[test]
fn elr_review_keeps_loading_leader() {
    for lowers_minimum in [false, true] {
        let mut world = after_power_loss();
        world.controller.settings.unclean_leader_election_enable = true;
        world.register_without_loss(0);
        world.heartbeat(2, false);
        assert_eq!(world.roles("t"), (0, vec![0], vec![1]));
        if lowers_minimum {
            let one = ConfigOp::Set("1".into());
            let all = ConfigResource::Broker(None);
            world.alter(&all, &[("min.insync.replicas", one)]).unwrap();
        } else {
            world.controller.begin_term();
            world.run(FenceSilentBrokers { now_ms: world.now_ms });
        }
        assert_eq!(world.roles("t").0, 0, "lower minimum: {lowers_minimum}");
    }
}

/// Its heartbeats report no applied metadata. A late heartbeat changes nothing.
#[test]
fn leader_loading_for_two_sessions_keeps_leadership() {
    let mut world = after_power_loss();
    world.controller.settings.unclean_leader_election_enable = true;
    world.register_without_loss(0);
    let opening = BrokerHeartbeat {
        broker_id: 0,
        broker_epoch: world.epoch_of(0),
        metadata_offset: 0,
        want_fence: false,
        want_shut_down: false,
        offline_log_dirs: Vec::new(),
        now_ms: 0,
    };
    for _ in 0..5 {
        world.now_ms += SESSION_MS / 2;
        let answer = world.run(BrokerHeartbeat { now_ms: world.now_ms, ..opening.clone() });
        assert!(answer.unwrap().is_fenced);
        world.heartbeat_all_except(&[]);
        world.run(FenceSilentBrokers { now_ms: world.now_ms });
    }
    world.heartbeat(2, false);
    assert_eq!(world.roles("t"), (0, vec![0], vec![1]));
    world.heartbeat(0, false);
    let late = world.run(opening);
    assert!(!late.unwrap().is_fenced);
    assert_eq!(world.roles("t"), (0, vec![0], vec![1]));
}

/// Lagging broker 1 waits while 0 is loading, and leads as soon as 0 is dead.
#[test]
fn lagging_replica_leads_unless_last_isr_member_is_starting() {
    for starts in [true, false] {
        let mut world = world_with(2, &[0, 1], 1);
        world.controller.settings.unclean_leader_election_enable = true;
        world.set_isr("t", &[0]).unwrap();
        world.silence(&[0, 1]);
        assert_eq!(
            world.roles("t"),
            (-1, vec![], vec![0]),
            "neither is elected in place of the other"
        );
        if starts {
            world.register_without_loss(0);
        }
        world.heartbeat(1, false);
        assert_eq!(world.at("t").leader, if starts { -1 } else { 1 });
        if starts {
            world.heartbeat(0, false);
            assert_eq!(world.at("t").leader, 0);
        }
    }
}

/// Lagging broker 1 was elected between the expiry of 0's session and its own.
#[test]
fn does_not_wait_for_dead_eligible_replica() {
    let mut world = world_with(2, &[0, 1], 1);
    world.controller.settings.unclean_leader_election_enable = true;
    world.set_isr("t", &[0]).unwrap();
    world.silence(&[0]);
    world.silence(&[0, 1]);
    assert_eq!(world.roles("t"), (-1, vec![], vec![1]));
    world.heartbeat(0, false);
    assert_eq!(world.at("t").leader, 0);
}

/// Both die simultaneously. Broker 0 has all records and 1 lags.
#[test]
fn does_not_elect_broker_that_died_with_leader() {
    let mut world = world_with(2, &[0, 1], 1);
    world.controller.settings.unclean_leader_election_enable = true;
    world.set_isr("t", &[0]).unwrap();
    let registrations = [0, 1].map(|id| (id, world.epoch_of(id))).to_vec();
    assert_eq!(world.run(FenceDeadBrokers { registrations }), [0, 1]);
    assert_eq!(world.roles("t"), (-1, vec![], vec![0]));
    world.register_without_loss(0);
    world.heartbeat(0, false);
    assert_eq!(world.at("t").leader, 0);
}

/// 0 has everything and opens its logs, 1 lags and is up, 2 comes back without its log.
#[test]
fn withdrawal_does_not_end_wait_for_starting_replica() {
    let mut world = world_with(3, &[0, 1, 2], 1);
    world.controller.settings.unclean_leader_election_enable = true;
    world.set_isr("t", &[0]).unwrap();
    world.silence(&[0, 1, 2]);
    world.register_without_loss(0);
    world.heartbeat(1, false);
    world.heartbeat(2, false);
    let known = world.at("t").clone();
    world.withdraw(2, &known).unwrap();
    assert_eq!(world.roles("t"), (-1, vec![], vec![0]));
    // If it never becomes active, the second round ends the wait.
    assert_eq!(world.run(ElectMissingLeaders), 0);
    assert_eq!(world.run(ElectMissingLeaders), 1);
    assert_eq!(world.at("t").leader, 1);
}

/// Both lose power. Their sessions end one second apart, as their last heartbeats did.
#[test]
fn brokers_that_die_together_are_fenced_together() {
    let mut world = world_with(2, &[0, 1], 1);
    world.controller.settings.unclean_leader_election_enable = true;
    world.set_isr("t", &[0]).unwrap();
    let second = SESSION_MS / 9;
    world.heartbeat(0, false);
    world.now_ms += second;
    world.heartbeat(1, false);
    world.now_ms += SESSION_MS - second;
    assert_eq!(world.run(FenceSilentBrokers { now_ms: world.now_ms }), [0; 0]);
    world.now_ms += second;
    assert_eq!(world.run(FenceSilentBrokers { now_ms: world.now_ms }), [0, 1]);
    assert_eq!(world.roles("t"), (-1, vec![], vec![0]));
}
