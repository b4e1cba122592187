//! Copies of the topics that the cluster makes itself.

use crds::Reason;

use super::super::model::World;
use crate::safety::Copies;
use crate::verdict::Verdict;

const OFFSETS: &str = "__consumer_offsets";
const TRANSACTIONS: &str = "__transaction_state";

/// A cluster of so many brokers, and on all of them these topics.
fn with(brokers: i32, topics: &[&str]) -> World {
    let mut world = World::of(brokers);
    let copies = brokers.unsigned_abs() as usize;
    let all = Copies { fewest: copies, most: copies };
    world.own_topics = topics.iter().map(|topic| ((*topic).to_owned(), all)).collect();
    world
}

/// What a removal that does not end says.
fn stalled(mut world: World) -> (World, String) {
    for _ in 0..20 {
        world.pass(None);
    }
    let verdict = world.verdict.clone().unwrap();
    assert!(matches!(verdict, Verdict::Stalled(Reason::ScaleDownBlocked, _)), "{verdict:?}");
    (world, verdict.message().to_owned())
}

#[test]
fn they_get_their_copies_before_anything_restarts() {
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
fn one_that_cannot_get_more_keeps_back_neither_the_other_nor_a_restart() {
    let mut world = with(1, &[OFFSETS, TRANSACTIONS]);
    world.blocked = Some(OFFSETS.to_owned());
    (world.replicas, world.version) = (3, 2);
    world.run_passes();
    assert_eq!(world.log, ["__transaction_state: 3", "restart 0"]);
}

#[test]
fn a_ready_cluster_names_one_that_cannot_get_more_until_it_has_them() {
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
fn they_have_no_more_copies_than_brokers_that_stay() {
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
fn one_that_must_keep_its_copies_says_so_once_the_other_has_gone() {
    for (topic, other) in [(OFFSETS, TRANSACTIONS), (TRANSACTIONS, OFFSETS)] {
        let mut world = with(3, &[topic, other]);
        (world.replicas, world.blocked) = (1, Some(topic.to_owned()));
        let (world, message) = stalled(world);
        assert!(message.ends_with(&format!("{topic} needs two copies")), "{message}");
        assert_eq!(world.own_topics[other].most, 1, "{other} waits for nothing");
    }
}
