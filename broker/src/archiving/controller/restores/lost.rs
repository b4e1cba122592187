//! Decides which lost offsets a restore skips. No I/O.
//!
//! Replicas copy independently, and must end with identical logs. A replica therefore only reports a
//! lost range. The controller records it in the topic's row once all replicas have reported it, and they
//! skip exactly the recorded ranges.
//!
//! One replica's permission suffices. An administrator learns of the loss during the recovery, and the
//! rolling restart that changes the brokers' config cannot finish while the partition is blocked.

use std::collections::BTreeMap;

use archive::TopicId;
use quorum::image::{PartitionImage, TopicImage};

use super::all_candidates;
use crate::archiving::messages::Unrestored;
use crate::archiving::rows::LostRange;

/// Keeps a topic's row small. With more lost objects, choose another point.
const MAX_RANGES_PER_TOPIC: usize = 10_000;
/// The list in a status ends after this size.
const MAX_LIST_BYTES: usize = 4 << 10;

/// Returns the ranges to add to those that are `recorded` for `topic`.
pub(super) fn confirmed(
    topic: &TopicImage,
    recorded: &[LostRange],
    unrestored: &BTreeMap<i32, Vec<Unrestored>>,
) -> Vec<LostRange> {
    let mut reports = BTreeMap::new();
    for (broker, replicas) in unrestored {
        let replicas = replicas.iter().filter(|replica| replica.topic == TopicId(topic.id));
        reports.extend(replicas.map(|replica| ((replica.partition, *broker), replica)));
    }
    let confirm = |(index, partition): (i32, &PartitionImage)| {
        let report = |broker: &i32| reports.get(&(index, *broker)).copied();
        let lost = report(&partition.leader)?.lost.as_ref()?;
        let may_skip = partition.replicas.iter().filter_map(report).any(|it| it.may_skip);
        let agrees = |broker: &i32| report(broker).is_some_and(|it| it.lost.as_ref() == Some(lost));
        let mut responding =
            partition.replicas.iter().filter(|broker| unrestored.contains_key(broker));
        (may_skip && all_candidates(partition, agrees) && responding.all(agrees)).then_some(lost)
    };
    let new = topic.iter().filter_map(confirm).filter(|lost| !recorded.contains(lost));
    new.take(MAX_RANGES_PER_TOPIC.saturating_sub(recorded.len())).cloned().collect()
}

/// Describes the skipped ranges of each topic, if there are any.
pub(super) fn describe<'a>(
    topics: impl Iterator<Item = (&'a str, &'a [LostRange])>,
) -> Option<String> {
    let mut ranges = topics.flat_map(|(name, ranges)| merged(ranges).map(move |it| (name, it)));
    let mut list = String::new();
    while list.len() < MAX_LIST_BYTES
        && let Some((topic, range)) = ranges.next()
    {
        let separator = if list.is_empty() { "" } else { ", " };
        list += &format!("{separator}{}", range.describe(topic));
    }
    if let more @ 1.. = ranges.count() {
        list += &format!(" and {more} more ranges, which the controller's log lists");
    }
    (!list.is_empty()).then(|| {
        format!(
            "lost records were skipped, so transactions that were open before them were aborted, and those \
             that began among them are incomplete: {list}"
        )
    })
}

/// Sorts the ranges, and joins adjacent ones.
fn merged(ranges: &[LostRange]) -> impl Iterator<Item = LostRange> {
    let mut ranges = ranges.to_vec();
    ranges.sort_unstable();
    ranges.dedup_by(|next, previous| {
        let is_adjacent = (previous.partition, previous.end) == (next.partition, next.start);
        if is_adjacent {
            previous.end = next.end;
        }
        is_adjacent
    });
    ranges.into_iter()
}

#[cfg(test)]
mod tests {
    use protocol::Uuid;

    use super::*;

    fn range(partition: i32, start: i64, end: i64) -> LostRange {
        LostRange { partition, start, end }
    }

    #[test]
    fn skips_a_range_only_if_all_replicas_have_lost_it() {
        let partition = PartitionImage {
            replicas: [1, 2, 3].into(),
            isr: [1, 2].into(),
            leader: 1,
            ..Default::default()
        };
        let id = Uuid([1; 16]);
        let configs = Default::default();
        let topic = TopicImage { name: "t".into(), id, partitions: vec![partition], configs };
        let lost = Some(range(0, 5, 9));
        let other = Some(range(0, 9, 12));
        let count = |reports: &[&Option<LostRange>], recorded: &[LostRange]| {
            let replica = |lost: &&Option<LostRange>| {
                vec![Unrestored {
                    topic: TopicId(id),
                    partition: 0,
                    remaining_bytes: None,
                    error: None,
                    lost: (*lost).clone(),
                    may_skip: true,
                    is_stalled: false,
                }]
            };
            confirmed(&topic, recorded, &(1..).zip(reports.iter().map(replica)).collect()).len()
        };
        assert_eq!(count(&[&lost, &lost, &lost], &[]), 1);
        assert_eq!(count(&[&lost, &lost], &[]), 1, "broker 3 is offline and cannot be elected");
        assert_eq!(count(&[&lost], &[]), 0);
        assert_eq!(count(&[&lost, &lost, &None], &[]), 0);
        assert_eq!(count(&[&lost, &other, &lost], &[]), 0);
        assert_eq!(count(&[&lost, &lost, &lost], lost.as_slice()), 0);
    }

    #[test]
    fn joins_adjacent_ranges_of_a_partition() {
        let ranges = [range(0, 5, 9), range(1, 12, 13), range(0, 9, 12), range(0, 0, 2)];
        let text = describe([("t", &ranges[..])].into_iter()).unwrap();
        let expected = "offsets 0 to 1 of t-0, offsets 5 to 11 of t-0, offsets 12 to 12 of t-1";
        assert!(text.ends_with(expected), "{text}");
        assert_eq!(describe([("t", &[][..])].into_iter()), None);
    }
}
