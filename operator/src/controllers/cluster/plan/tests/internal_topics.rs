//! Replication of internal topics.

use crds::Reason;

use super::super::model::World;
use crate::clients::safety::Copies;
use crate::kubernetes::conditions::Verdict;

const OFFSETS: &str = "__consumer_offsets";
const TRANSACTIONS: &str = "__transaction_state";

/// Creates a cluster with these topics replicated on every broker.
fn with(brokers: i32, topics: &[&str]) -> World {
    let mut world = World::of(brokers);
    let copies = brokers.unsigned_abs() as usize;
    let all = Copies { fewest: copies, most: copies };
    world.own_topics = topics.iter().map(|topic| ((*topic).to_owned(), all)).collect();
    world
}

/// Returns the message of a stalled removal.
fn stalled(mut world: World) -> (World, String) {
    for _ in 0..20 {
        world.pass(None);
    }
    let verdict = world.verdict.clone().unwrap();
    assert!(matches!(verdict, Verdict::Stalled(Reason::ScaleDownBlocked, _)), "{verdict:?}");
    (world, verdict.message().to_owned())
}

#[test]
fn raises_replication_before_restarts() {
    for (topics, log) in [
        (&[OFFSETS][..], &["__consumer_offsets: 3", "restart 0"][..]),
        (&[TRANSACTIONS], &["__transaction_state: 3", "restart 0"]),
        (
            &[OFFSETS, TRANSACTIONS],
            &["__consumer_offsets: 3", "__transaction_state: 3", "restart 0"],
        ),
    ] {
        let mut world = with(1, topics);
        (world.replicas, world.version) = (3, 2);
        world.run_passes();
        assert_eq!(world.log, log);
    }
}

#[test]
fn replication_failure_blocks_neither_other_topic_nor_restart() {
    let mut world = with(1, &[OFFSETS, TRANSACTIONS]);
    world.blocked = Some(OFFSETS.to_owned());
    (world.replicas, world.version) = (3, 2);
    world.run_passes();
    assert_eq!(world.log, ["__transaction_state: 3", "restart 0"]);
}

#[test]
fn ready_cluster_reports_under_replicated_topic() {
    let mut world = with(1, &[OFFSETS]);
    (world.replicas, world.blocked) = (3, Some(OFFSETS.to_owned()));
    world.run_passes();
    let said = "topic __consumer_offsets has fewer replicas than it should; see the operator's log";
    assert_eq!(world.shortcomings.as_deref(), Some(said), "nothing of the brokers' text");
    world.blocked = None;
    world.run_passes();
    assert_eq!((world.own_topics[OFFSETS].fewest, world.shortcomings), (3, None));
}

#[test]
fn caps_replication_at_remaining_brokers() {
    for (topics, log) in [
        (&[OFFSETS][..], &["__consumer_offsets: 2", "remove 2"][..]),
        (&[TRANSACTIONS], &["__transaction_state: 2", "remove 2"]),
        (
            &[OFFSETS, TRANSACTIONS],
            &["__consumer_offsets: 2", "__transaction_state: 2", "remove 2"],
        ),
    ] {
        let mut world = with(3, topics);
        world.replicas = 2;
        world.run_passes();
        assert_eq!(world.log, log);
        assert_eq!(world.ids(), [0, 1]);
    }
}

#[test]
fn reports_unshrinkable_topic_after_other_has_moved() {
    for (topic, other) in [(OFFSETS, TRANSACTIONS), (TRANSACTIONS, OFFSETS)] {
        let mut world = with(3, &[topic, other]);
        (world.replicas, world.blocked) = (1, Some(topic.to_owned()));
        let (world, message) = stalled(world);
        assert!(message.ends_with(&format!("{topic} needs two copies")), "{message}");
        assert_eq!(world.own_topics[other].most, 1, "{other} waits for nothing");
    }
}
