//! Tasks write one partition while they are killed, frozen and replaced, requests and answers are
//! lost or late, and the topic is created again. A seed decides everything.

mod name_node;
mod task;
mod world;

use world::World;

const SEEDS: u64 = 300;

/// A bug planted by altering a request's effect or a task's input.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Bug {
    /// A commit renames the token whatever its name.
    NoFence,
    /// A new owner does not finish the last batch.
    BatchNotFinished,
    /// A token that is gone counts as renamed.
    LostAnswerCountsAsDone,
    /// An owner also removes the directories of later owners.
    RemovesLaterEpochs,
    /// The first token is created without checking for an existing one.
    SecondFirstToken,
    LeftoversStay,
    NoFingerprint,
    NoScan,
}

#[test]
fn each_record_is_in_exactly_one_file() {
    let (mut fenced, mut refused) = (0, 0);
    for seed in 0..SEEDS {
        let mut world = World::new(seed, None);
        assert_eq!(world.run(), Ok(()), "seed {seed}");
        fenced += world.fenced;
        refused += world.refused;
    }
    assert!(fenced > 100 && refused > 10, "{fenced} tasks were fenced, {refused} rejected a topic");
}

#[test]
fn planted_bugs_are_found() {
    use Bug::*;
    for bug in [
        NoFence,
        BatchNotFinished,
        LostAnswerCountsAsDone,
        RemovesLaterEpochs,
        SecondFirstToken,
        LeftoversStay,
        NoFingerprint,
        NoScan,
    ] {
        assert!((0..SEEDS).any(|seed| World::new(seed, Some(bug)).run().is_err()), "{bug:?}");
    }
}
