//! Tests for the ELR when the minimum ISR changes (KIP-966).

use super::*;

const KEY: &str = "min.insync.replicas";

fn of_topic() -> ConfigResource {
    ConfigResource::Topic("t".into())
}

fn set(value: &str) -> ConfigOp {
    ConfigOp::Set(value.into())
}

/// Broker 0 leads alone, below the minimum of 2. Broker 1 is eligible.
fn below_minimum(replicas: &[i32]) -> World {
    let mut world = world_with(3, replicas, 2);
    world.set_isr("t", &[0]).unwrap();
    assert_eq!(world.roles("t"), (0, vec![0], replicas[1..].to_vec()));
    world
}

#[test]
fn clears_elr_when_leader_can_commit_alone() {
    let all_brokers = ConfigResource::Broker(None);
    for resource in [of_topic(), all_brokers] {
        let mut world = below_minimum(&[0, 1]);
        let before = world.controller.image().offset();
        world.alter(&resource, &[(KEY, set("1"))]).unwrap();
        assert_eq!(world.roles("t"), (0, vec![0], vec![]), "{resource:?}");
        assert_eq!(world.controller.image().offset(), before + 2, "in the same frame");
        // Only broker 0 may lead, since it committed alone.
        world.silence(&[0, 1]);
        world.heartbeat(1, false);
        assert_eq!(world.roles("t"), (-1, vec![], vec![0]), "{resource:?}");
        // Raising the minimum does not restore eligibility.
        world.alter(&resource, &[(KEY, set("2"))]).unwrap();
        assert_eq!(world.roles("t"), (-1, vec![], vec![0]), "{resource:?}");
    }
}

#[test]
fn deleting_config_changes_min_isr() {
    let mut world = world_with(2, &[0, 1], 1);
    world.alter(&of_topic(), &[(KEY, set("2"))]).unwrap();
    world.set_isr("t", &[0]).unwrap();
    assert_eq!(world.roles("t"), (0, vec![0], vec![1]));
    world.alter(&of_topic(), &[(KEY, ConfigOp::Delete)]).unwrap();
    assert_eq!(world.roles("t"), (0, vec![0], vec![]));
}

/// Nothing has been committed since they left, under either minimum.
#[test]
fn keeps_elr_while_isr_is_below_minimum() {
    let mut world = world_with(3, &[0, 1, 2], 3);
    world.set_isr("t", &[0]).unwrap();
    world.alter(&of_topic(), &[(KEY, set("2"))]).unwrap();
    assert_eq!(world.roles("t"), (0, vec![0], vec![1, 2]));
    world.silence(&[0]);
    world.alter(&of_topic(), &[(KEY, set("1"))]).unwrap();
    assert_eq!(world.roles("t"), (1, vec![1], vec![]), "1 leads since, and commits alone now");
}

/// The new leader must clear the ELR, or it would wait for replicas that may never return.
#[test]
fn new_leader_can_commit_after_minimum_was_lowered_while_leaderless() {
    let mut world = below_minimum(&[0, 1]);
    world.silence(&[0, 1]);
    assert_eq!(world.roles("t"), (-1, vec![], vec![1, 0]));
    world.alter(&of_topic(), &[(KEY, set("1"))]).unwrap();
    assert_eq!(world.roles("t"), (-1, vec![], vec![1, 0]));
    world.heartbeat(1, false);
    assert_eq!(world.roles("t"), (1, vec![1], vec![]));
}

#[test]
fn topic_override_takes_precedence_over_default() {
    let mut world = below_minimum(&[0, 1]);
    world.alter(&of_topic(), &[(KEY, set("2"))]).unwrap();
    world.alter(&ConfigResource::Broker(None), &[(KEY, set("1"))]).unwrap();
    assert_eq!(world.roles("t"), (0, vec![0], vec![1]));
}

#[test]
fn validate_only_leaves_elr_unchanged() {
    let mut world = below_minimum(&[0, 1]);
    let changes = vec![(KEY.to_owned(), set("1"))];
    let resources = vec![ResourceChange { resource: of_topic(), changes, replace_all: false }];
    world.run(AlterConfigs { resources, validate_only: true }).remove(0).unwrap();
    assert_eq!(world.roles("t"), (0, vec![0], vec![1]));
}

/// A node with a different static minimum becomes the active controller.
#[test]
fn new_controller_applies_its_minimum_immediately() {
    let mut world = below_minimum(&[0, 1]);
    world.controller.settings.min_insync_replicas = 1;
    world.controller.begin_term();
    world.run(FenceSilentBrokers { now_ms: world.now_ms });
    assert_eq!(world.roles("t"), (0, vec![0], vec![]));
    world.controller.settings.min_insync_replicas = 2;
    world.controller.begin_term();
    world.run(FenceSilentBrokers { now_ms: world.now_ms });
    assert_eq!(world.roles("t"), (0, vec![0], vec![]), "1 may lack what 0 has committed alone");
}

#[test]
fn rejects_per_broker_min_isr() {
    let mut world = World::new(2);
    let one = ConfigResource::Broker(Some(1));
    let rejected = world.alter(&one, &[(KEY, set("1"))]).unwrap_err();
    assert_eq!(rejected.code(), ErrorCode::INVALID_CONFIG);
    assert!(rejected.to_string().contains("for the topic, or for all brokers"), "{rejected}");
    // A value accepted by an earlier version can be removed.
    let old =
        MetadataRecord::Config { resource: one.clone(), key: KEY.into(), value: Some("1".into()) };
    let image = world.controller.image().with(&[old]).unwrap();
    world.controller.advance(Arc::new(image));
    world.alter(&one, &[(KEY, ConfigOp::Delete)]).unwrap();
    assert_eq!(world.controller.image().configs(&one), None);
}

/// As in Kafka. Replicas that are being added do not count.
#[test]
fn min_isr_is_capped_at_replication_factor() {
    let mut world = world_with(3, &[0], 2);
    let minimum = |world: &World| world.at("t").effective_min_isr(2);
    assert_eq!(minimum(&world), 1);
    world.reassign("t", Some(&[0, 1, 2])).unwrap();
    assert_eq!((minimum(&world), world.roles("t")), (1, (0, vec![0], vec![])));
    world.set_isr("t", &[0, 1]).unwrap();
    world.set_isr("t", &[0]).unwrap();
    assert_eq!(world.roles("t"), (0, vec![0], vec![]), "0 commits alone, as before");
    world.set_isr("t", &[0, 1, 2]).unwrap();
    assert_eq!(minimum(&world), 2);
}
