use std::collections::BTreeMap;

use client::TopicPartition;
use protocol::Uuid;

use super::Settings;
use super::translation::{Topics, Translation, Translator};
use crate::offsets::{OffsetSync, Run, Runs, Syncs, TopicIds};

const ON_A: Uuid = Uuid([1; 16]);
const ON_B: Uuid = Uuid([2; 16]);

/// The offsets from 10 on of `orders` are copied to those from `target` on.
fn syncs(ids: (Uuid, Uuid), target: i64) -> Syncs {
    let mut runs = Runs::default();
    let run = Run { source: 10, target, length: 100 };
    runs.add(OffsetSync { run, ids: TopicIds { source: ids.0, target: ids.1 } });
    Syncs::from([(TopicPartition::new("orders", 0), runs)])
}

fn translate(
    lines: &str,
    syncs: (&Syncs, &Syncs),
    topic: &'static str,
    offset: i64,
) -> Option<(String, i64)> {
    let mut places = translation(lines, syncs, &BTreeMap::new(), topic, offset).places;
    places.pop_first().map(|(partition, place)| (partition.topic.to_string(), place.target_offset))
}

/// From `a` to `b`.
fn translation(
    lines: &str,
    (own, opposite): (&Syncs, &Syncs),
    others: &BTreeMap<TopicPartition, i64>,
    topic: &'static str,
    offset: i64,
) -> Translation {
    let settings = Settings::new(&crate::tests::config(lines)).unwrap();
    let topics = |id, copy: &str| Topics::from([("orders".to_owned(), id), (copy.to_owned(), id)]);
    let (source, target) = (&topics(ON_A, "b.orders"), &topics(ON_B, "a.orders"));
    let translator = Translator {
        flow: &settings.flow,
        filter: &settings.topics,
        source,
        target,
        own,
        opposite,
        others,
    };
    translator.translate(&BTreeMap::from([(TopicPartition::new(topic, 0), offset)]))
}

#[test]
fn offsets_go_to_the_copy_and_back_to_the_original() {
    let (own, opposite) = (syncs((ON_A, ON_B), 500), syncs((ON_B, ON_A), 30));
    let both = (&own, &opposite);
    assert_eq!(translate("topics=orders", both, "orders", 40), Some(("a.orders".into(), 530)));
    assert_eq!(translate("topics=orders", both, "b.orders", 40), Some(("orders".into(), 20)));
    assert_eq!(translate("topics=other", both, "orders", 40), None);
    let identity = "replication.policy.class=IdentityReplicationPolicy";
    assert_eq!(translate(identity, both, "orders", 40), Some(("orders".into(), 20)));
    assert_eq!(translate(identity, both, "orders", 20), None);
    assert_eq!(
        translate(identity, (&own, &Syncs::new()), "orders", 20),
        Some(("orders".into(), 510))
    );
}

#[test]
fn ignores_syncs_of_recreated_topic() {
    let old = Uuid([3; 16]);
    for ids in [(old, ON_B), (ON_A, old)] {
        assert_eq!(translate("", (&syncs(ids, 500), &Syncs::new()), "orders", 40), None);
    }
}

#[test]
fn a_group_passes_records_of_other_producers_only_when_it_has_read_them() {
    let at = |offset| BTreeMap::from([(TopicPartition::new("orders", 0), offset)]);
    let (own, opposite, none) = (syncs((ON_A, ON_B), 500), syncs((ON_B, ON_A), 30), Syncs::new());
    let identity = "replication.policy.class=IdentityReplicationPolicy";
    for (opposite, present, is_moved) in [
        (&none, BTreeMap::new(), false),
        (&none, at(499), false),
        (&none, at(500), true),
        // It has read their copies on the source.
        (&opposite, BTreeMap::new(), true),
    ] {
        let mut translation = translation(identity, (&own, opposite), &at(500), "orders", 40);
        translation.hold_back(&present);
        let Translation { places, untranslated, others } = translation;
        let expected = if is_moved { (1, 0, 0) } else { (0, 40, 1) };
        assert_eq!((places.len(), untranslated, others.len()), expected, "{present:?}");
    }
}

#[test]
fn a_commit_is_offered_only_when_it_skips_no_unread_copy() {
    let (own, copy) = (syncs((ON_A, ON_B), 500), TopicPartition::new("a.orders", 0));
    let ends = BTreeMap::from([(copy.clone(), 530)]);
    for (offset, is_offered) in [(39, false), (40, true), (41, true)] {
        let mut translation = translation("", (&own, &Syncs::new()), &ends, "orders", offset);
        translation.hold_back(&BTreeMap::new());
        let note = translation.others[&copy].note("billing", &copy);
        assert!(note.contains("producers before the offset 530:"), "{note}");
        assert_eq!(note.contains("or commit that offset"), is_offered, "{note}");
    }
}
