//! Checks that each record is copied exactly once, consistently with the group's offsets.

use std::collections::{BTreeMap, BTreeSet};

use super::copies::transactions;
use super::{CheckResult, IndexedHistory, Rule};
use crate::cluster::PARTITIONS;
use crate::copies::Ranges;
use crate::history::{Client, Event, History, Offset, Partition, TransactionEnd, Value};

/// Checks that copied ranges are contiguous and end at the group's offsets.
pub(super) fn check(
    indexed: &IndexedHistory,
    found: &BTreeMap<&Value, &Ranges>,
    result: &mut CheckResult,
) {
    let mut copied: BTreeMap<Partition, Vec<(Offset, Offset, &Value)>> = BTreeMap::new();
    for (transaction, ranges) in found {
        for range in &ranges.0 {
            copied.entry(range.partition).or_default().push((range.from, range.to, transaction));
        }
    }
    let offsets: BTreeMap<Partition, Offset> = committed(&indexed.history.last_copies).collect();
    for partition in 0..PARTITIONS {
        // Without an offset the group would restart at 0.
        let offset = offsets.get(&partition).copied().unwrap_or(0);
        let copied = copied.entry(partition).or_default();
        copied.sort_unstable();
        let mut next = 0;
        for &(from, to, transaction) in &*copied {
            if from < next {
                result.add_violation(Rule::TransactionDuplicated, || {
                    format!(
                        "{transaction} has copied {partition}@{from} again, up to {next} was copied"
                    )
                });
            }
            not_copied(indexed, partition, next..from, result);
            next = next.max(to);
        }
        not_copied(indexed, partition, next..offset, result);
        if offset < next {
            result.add_violation(Rule::TransactionPartial, || {
                format!("{partition} is copied up to {next}, the group's offset is {offset}")
            });
        }
        for (value, position) in &indexed.acknowledged {
            let position = (position.partition, position.offset);
            if position.0 == partition
                && position.1 >= offset
                && indexed.log.contains_key(&position)
            {
                result.add_violation(Rule::Unseen, || {
                    format!("{value} at {position:?}, by the copiers")
                });
            }
        }
    }
}

fn not_copied(
    indexed: &IndexedHistory,
    partition: Partition,
    offsets: std::ops::Range<Offset>,
    result: &mut CheckResult,
) {
    if offsets.is_empty() {
        return;
    }
    let missing = indexed.log.range((partition, offsets.start)..(partition, offsets.end)).count();
    if missing > 0 {
        result.add_violation(Rule::TransactionPartial, || {
            format!(
                "the group went past {partition}@{offsets:?}, and {missing} records have no copy"
            )
        });
    }
}

fn committed(reader: &Client) -> impl Iterator<Item = (Partition, Offset)> {
    reader.events.iter().filter_map(|(_, event)| match event {
        Event::Committed { partition, offset } => Some((*partition, *offset)),
        _ => None,
    })
}

/// How many partitions of the load have acknowledged records that no copier has committed a copy of
/// yet.
pub(crate) fn uncopied(history: &History) -> usize {
    let mut copied: BTreeMap<Partition, Offset> = BTreeMap::new();
    for (_, end, ranges) in history.copiers.iter().flat_map(transactions) {
        for range in ranges.0.iter().filter(|_| end == TransactionEnd::Committed) {
            let to = copied.entry(range.partition).or_default();
            *to = range.to.max(*to);
        }
    }
    let mut behind = BTreeSet::new();
    for (_, event) in history.producers.iter().flat_map(|producer| &producer.events) {
        if let Event::Acknowledged { partition, offset, .. } = event
            && *offset >= copied.get(partition).copied().unwrap_or(0)
        {
            behind.insert(*partition);
        }
    }
    if history.copiers.is_empty() { 0 } else { behind.len() }
}
