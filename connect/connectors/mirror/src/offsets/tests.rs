use std::collections::BTreeMap;

use client::TopicPartition;
use proptest::collection::vec;
use proptest::prelude::*;
use protocol::Uuid;

use super::model::{IDS, Model, steps};
use super::*;
use crate::formats::write_sync;

proptest! {
    #![proptest_config(proptest::test_runner::Config { cases: 24, ..crate::seeded() })]

    #[test]
    fn translation_never_skips_unread_record(steps in steps(1), max_lag in 0..30i64, kafka: bool) {
        let model = Model::run(&steps, max_lag, kafka);
        let last_target_offsets: BTreeMap<i64, i64> = model.offset_pairs.iter().fold(BTreeMap::new(), |mut last, item| {
            last.insert(item.0, item.1);
            last
        });
        for offset in (0..=model.ends.0).step_by(3) {
            let Some(translated) = model.runs.translate(offset, Direction::SourceToTarget) else { continue };
            prop_assert!(last_target_offsets.range(offset..).all(|(_, target_offset)| translated.offset <= *target_offset));
        }
        for offset in (0..=model.ends.1).step_by(3) {
            let Some(translated) = model.runs.translate(offset, Direction::TargetToSource) else { continue };
            let read = model.offset_pairs.iter().filter(|item| item.1 < offset).map(|item| item.0).max();
            if let Some(unread) = model.source_offsets.iter().find(|source_offset| Some(**source_offset) > read) {
                prop_assert!(translated.offset <= *unread);
            }
        }
        // A group that has caught up rereads nothing, even if it committed past a transaction
        // marker.
        for marker in [0, 1] {
            let (source, target) = model.ends;
            prop_assert_eq!(model.runs.translate(source + marker, Direction::SourceToTarget).unwrap().offset, target);
            prop_assert_eq!(model.runs.translate(target + marker, Direction::TargetToSource).unwrap().offset, source);
        }
    }

    #[test]
    fn reread_count_is_within_reported_bound(steps in steps(0), max_lag in 0..30i64) {
        let model = Model::run(&steps, max_lag, false);
        for offset in model.source_offsets.iter().copied().step_by(3) {
            let translated = model.runs.translate(offset, Direction::SourceToTarget).unwrap();
            let reread = model.offset_pairs.iter().filter(|item| item.0 < offset && item.1 >= translated.offset);
            prop_assert!(reread.count() as i64 <= translated.max_rereads);
        }
    }

    #[test]
    fn corrupt_syncs_parse_or_are_ignored(
        runs in vec((0..99i64, 0..99i64, 1..9i64), 1..300),
        damage in vec((any::<proptest::sample::Index>(), any::<u8>()), 1..60),
    ) {
        let mut data = Vec::new();
        for &(source, target, length) in &runs {
            let sync = OffsetSync { run: Run { source, target, length }, ids: IDS };
            let record = write_sync(&"s".into(), &TopicPartition::new("t", 0), sync);
            for part in [&record.key, &record.value, &record.headers[0].1].into_iter().flatten() {
                data.push(part.len() as u8);
                data.extend_from_slice(part);
            }
        }
        prop_assert_eq!(crate::offset_syncs(&data), runs.len());
        for (position, byte) in damage {
            *position.get_mut(&mut data) = byte;
            crate::offset_syncs(&data);
        }
    }
}

#[test]
fn translates_exactly_within_run_and_drops_runs_of_recreated_topic() {
    let ids = |id| TopicIds { source: Uuid([id; 16]), target: Uuid([9; 16]) };
    let mut runs = Runs::default();
    runs.add(OffsetSync { run: Run { source: 10, target: 0, length: 100 }, ids: ids(1) });
    assert_eq!(
        runs.translate(37, Direction::SourceToTarget),
        Some(Translated { offset: 27, max_rereads: 0 })
    );
    assert_eq!(runs.translate(9, Direction::SourceToTarget), None);
    runs.add(OffsetSync { run: Run { source: 500, target: 100, length: 1 }, ids: ids(2) });
    assert_eq!(runs.translate(37, Direction::TargetToSource), None);
}

#[test]
fn duplicate_copy_applies_only_after_catching_up() {
    let sync =
        |source, target, length| OffsetSync { run: Run { source, target, length }, ids: IDS };
    let to = |runs: &Runs, offset, direction| runs.translate(offset, direction).unwrap();
    let mut runs = Runs::default();
    runs.add(sync(0, 0, 200));
    // This sync could come from a zombie task, a restarted task or a truncated source.
    runs.add(sync(100, 200, 10));
    assert_eq!(to(&runs, 150, Direction::SourceToTarget).offset, 150);
    assert_eq!(
        to(&runs, 200, Direction::SourceToTarget),
        Translated { offset: 200, max_rereads: 10 }
    );
    assert_eq!(to(&runs, 210, Direction::TargetToSource).offset, 110);

    let mut with_successor = runs.clone();
    with_successor.add(sync(200, 210, 10));
    assert_eq!(to(&with_successor, 150, Direction::SourceToTarget).offset, 150);
    runs.add(sync(100, 200, 100));
    assert_eq!(
        to(&runs, 150, Direction::SourceToTarget),
        Translated { offset: 250, max_rereads: 0 }
    );
}
