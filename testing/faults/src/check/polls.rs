//! Checks each consumer's reads per assignment.

use std::collections::{BTreeMap, BTreeSet};

use super::{CheckResult, IndexedHistory, Rule, reads};
use crate::history::{Client, Event, Offset, Partition, Value};

pub(super) fn check(indexed: &IndexedHistory, result: &mut CheckResult) {
    for consumer in &indexed.history.consumers {
        one_consumer(consumer, indexed, result);
    }
    if indexed.history.consumers.is_empty() {
        return;
    }
    let seen: BTreeSet<&Value> =
        indexed.history.consumers.iter().flat_map(reads).map(|(_, _, value)| value).collect();
    let kept: BTreeSet<&Value> = indexed.log.values().copied().collect();
    for (value, position) in &indexed.acknowledged {
        // Lost records are reported separately.
        if !seen.contains(value) && kept.contains(value) {
            result.add_violation(Rule::Unseen, || format!("{value}, acknowledged at {position:?}"));
        }
    }
}

/// Offsets rise, one by one, as long as the consumer keeps the partition.
fn one_consumer(consumer: &Client, indexed: &IndexedHistory, result: &mut CheckResult) {
    let mut last: BTreeMap<Partition, Offset> = BTreeMap::new();
    for (_, event) in &consumer.events {
        match event {
            // An assignment resets the position to the group's offset.
            Event::Assigned(_) | Event::Revoked(_) => last.clear(),
            Event::Read { partition, offset, .. } => {
                let before = last.insert(*partition, *offset);
                let Some(before) = before else { continue };
                if *offset <= before {
                    result.add_violation(Rule::NotMonotonic, || {
                        format!("{}: {partition}@{offset} after {before}", consumer.name)
                    });
                    continue;
                }
                let between = (*partition, before + 1)..(*partition, *offset);
                for (position, value) in indexed.log.range(between) {
                    result.add_violation(Rule::Skipped, || {
                        format!("{}: {value} at {position:?}", consumer.name)
                    });
                }
            }
            _ => {}
        }
    }
}
