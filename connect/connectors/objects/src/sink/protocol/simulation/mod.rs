//! Tasks that are killed at any step, stand still while others take over, and whose requests and
//! answers are lost or late. Their filters differ, and the topic is compacted under them.

mod kafka;
mod store;
mod world;
mod writer;

use self::world::World;

const SEEDS: u64 = 1000;

/// A mistake around the protocol, which the simulation must find.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Bug {
    IgnoresPrecondition,
    RereadsClaims,
    CommitsOpenFiles,
    SkipsLedgerPublication,
    OpensAtStaleOffsets,
    IgnoresTopicId,
    TrustsFileName,
}

fn first_failure(has_resets: bool, bug: Option<Bug>) -> Option<String> {
    let run = |seed| {
        World::new(seed, has_resets, bug).run().map_err(|reason| format!("seed {seed}: {reason}"))
    };
    (0..SEEDS).find_map(|seed| run(seed).err())
}

#[test]
fn writes_each_record_once_and_leaves_no_piece() {
    assert_eq!(first_failure(false, None), None);
}

#[test]
fn drops_no_record_after_reset_or_topic_recreation() {
    assert_eq!(first_failure(true, None), None);
}

#[test]
fn detects_planted_bugs() {
    for (bug, has_resets) in [
        (Bug::IgnoresPrecondition, false),
        (Bug::RereadsClaims, false),
        (Bug::CommitsOpenFiles, false),
        (Bug::SkipsLedgerPublication, false),
        (Bug::OpensAtStaleOffsets, false),
        (Bug::IgnoresTopicId, true),
        (Bug::TrustsFileName, true),
    ] {
        assert!(first_failure(has_resets, Some(bug)).is_some(), "{bug:?} is not found");
    }
}
