//! Tasks write one partition while they are killed, frozen and replaced, requests and answers are
//! lost or late, and the topic is created again. A seed decides everything.

mod name_node;
mod task;
mod world;

use world::World;

const SEEDS: u64 = 300;

/// A mistake that the protocol could have. Each is planted by changing what a request does, or what
/// a task is given.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Bug {
    /// A commit renames the token whatever its name.
    NoFence,
    /// A new owner does not finish the last batch.
    BatchNotFinished,
    /// A token that is gone counts as renamed.
    LostAnswerCountsAsDone,
    /// An owner removes the folders of later owners too.
    RemovesLaterEpochs,
    /// The first token is made without looking whether there is one.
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
