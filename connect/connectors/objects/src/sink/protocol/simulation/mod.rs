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
    ConditionIsIgnored,
    ClaimsAreReadAgain,
    OpenFilesAreCommitted,
    LedgerIsNotPublished,
    OldOffsetsAreOpened,
    TopicIdIsIgnored,
    NameIsTrusted,
}

fn first_failure(has_resets: bool, bug: Option<Bug>) -> Option<String> {
    let run =
        |seed| World::new(seed, has_resets, bug).run().map_err(|why| format!("seed {seed}: {why}"));
    (0..SEEDS).find_map(|seed| run(seed).err())
}

#[test]
fn each_record_is_in_one_file_and_no_piece_is_left() {
    assert_eq!(first_failure(false, None), None);
}

#[test]
fn drops_no_record_after_reset_or_topic_recreation() {
    assert_eq!(first_failure(true, None), None);
}

#[test]
fn planted_bugs_are_found() {
    for (bug, has_resets) in [
        (Bug::ConditionIsIgnored, false),
        (Bug::ClaimsAreReadAgain, false),
        (Bug::OpenFilesAreCommitted, false),
        (Bug::LedgerIsNotPublished, false),
        (Bug::OldOffsetsAreOpened, false),
        (Bug::TopicIdIsIgnored, true),
        (Bug::NameIsTrusted, true),
    ] {
        assert!(first_failure(has_resets, Some(bug)).is_some(), "{bug:?} is not found");
    }
}
