//! Who is eligible to lead when the minimum of in-sync replicas changes (KIP-966).

use super::*;

const KEY: &str = "min.insync.replicas";

fn of_topic() -> ConfigResource {
    ConfigResource::Topic("t".into())
}

fn set(value: &str) -> ConfigOp {
    ConfigOp::Set(value.into())
}

/// 0 leads alone, below the minimum of 2; 1 left when nothing was committed any more.
fn below_minimum(replicas: &[i32]) -> World {
    let mut world = world_with(3, replicas, 2);
    world.set_isr("t", &[0]).unwrap();
    assert_eq!(world.roles("t"), (0, vec![0], replicas[1..].to_vec()));
    world
}

#[test]
fn nobody_stays_eligible_when_the_leader_may_commit_alone() {
    let all_brokers = ConfigResource::Broker(None);
    for resource in [of_topic(), all_brokers] {
        let mut world = below_minimum(&[0, 1]);
        let before = world.controller.image().offset();
        world.alter(&resource, &[(KEY, set("1"))]).unwrap();
        assert_eq!(world.roles("t"), (0, vec![0], vec![]), "{resource:?}");
        assert_eq!(world.controller.image().offset(), before + 2, "in the same frame");
        // The one that has what 0 committed alone is the only one to lead.
        world.silence(&[0, 1]);
        world.heartbeat(1, false);
        assert_eq!(world.roles("t"), (-1, vec![], vec![0]), "{resource:?}");
        // A higher minimum makes nobody complete again.
        world.alter(&resource, &[(KEY, set("2"))]).unwrap();
        assert_eq!(world.roles("t"), (-1, vec![], vec![0]), "{resource:?}");
    }
}

#[test]
fn a_config_that_is_removed_changes_the_minimum_as_well() {
    let mut world = world_with(2, &[0, 1], 1);
    world.alter(&of_topic(), &[(KEY, set("2"))]).unwrap();
    world.set_isr("t", &[0]).unwrap();
    assert_eq!(world.roles("t"), (0, vec![0], vec![1]));
    world.alter(&of_topic(), &[(KEY, ConfigOp::Delete)]).unwrap();
    assert_eq!(world.roles("t"), (0, vec![0], vec![]));
}

/// Nothing has been committed since they left, and nothing is by the new minimum.
#[test]
fn who_is_still_below_the_minimum_keeps_who_is_eligible() {
    let mut world = world_with(3, &[0, 1, 2], 3);
    world.set_isr("t", &[0]).unwrap();
    world.alter(&of_topic(), &[(KEY, set("2"))]).unwrap();
    assert_eq!(world.roles("t"), (0, vec![0], vec![1, 2]));
    world.silence(&[0]);
    world.alter(&of_topic(), &[(KEY, set("1"))]).unwrap();
    assert_eq!(world.roles("t"), (1, vec![1], vec![]), "1 leads since, and commits alone now");
}

/// Nobody was there when the minimum became lower, so several are eligible. Whoever leads then commits alone: if others stayed eligible,
/// it would wait for them, and they may never return.
#[test]
fn who_is_elected_may_commit_when_the_minimum_was_lowered_while_nobody_led() {
    let mut world = below_minimum(&[0, 1]);
    world.silence(&[0, 1]);
    assert_eq!(world.roles("t"), (-1, vec![], vec![1, 0]));
    world.alter(&of_topic(), &[(KEY, set("1"))]).unwrap();
    assert_eq!(world.roles("t"), (-1, vec![], vec![1, 0]));
    world.heartbeat(1, false);
    assert_eq!(world.roles("t"), (1, vec![1], vec![]));
}

/// The topic's own config holds, whatever is said for all brokers.
#[test]
fn a_default_does_not_concern_topics_with_a_config_of_their_own() {
    let mut world = below_minimum(&[0, 1]);
    world.alter(&of_topic(), &[(KEY, set("2"))]).unwrap();
    world.alter(&ConfigResource::Broker(None), &[(KEY, set("1"))]).unwrap();
    assert_eq!(world.roles("t"), (0, vec![0], vec![1]));
}

#[test]
fn a_check_alone_changes_nobody() {
    let mut world = below_minimum(&[0, 1]);
    let changes = vec![(KEY.to_owned(), set("1"))];
    let resources = vec![ResourceChange { resource: of_topic(), changes, replace_all: false }];
    world.run(AlterConfigs { resources, validate_only: true }).remove(0).unwrap();
    assert_eq!(world.roles("t"), (0, vec![0], vec![1]));
}

/// The node whose file has another minimum becomes the active controller.
#[test]
fn a_new_controller_goes_by_its_own_minimum_from_the_start() {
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
fn a_single_broker_has_no_minimum_of_its_own() {
    let mut world = World::new(2);
    let one = ConfigResource::Broker(Some(1));
    let refused = world.alter(&one, &[(KEY, set("1"))]).unwrap_err();
    assert_eq!(refused.code(), ErrorCode::INVALID_CONFIG);
    assert!(refused.to_string().contains("for the topic, or for all brokers"), "{refused}");
    // One that an earlier version has taken can be removed.
    let old =
        MetadataRecord::Config { resource: one.clone(), key: KEY.into(), value: Some("1".into()) };
    let image = world.controller.image().with(&[old]).unwrap();
    world.controller.advance(Arc::new(image));
    world.alter(&one, &[(KEY, ConfigOp::Delete)]).unwrap();
    assert_eq!(world.controller.image().configs(&one), None);
}

/// Kafka takes the smaller of the two numbers; what is still being added does not count either.
#[test]
fn a_partition_with_fewer_replicas_goes_by_their_number() {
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
