//! Checks the final log against acknowledgements and consumed records.

use std::collections::{BTreeMap, BTreeSet};

use super::{CheckResult, IndexedHistory, Rule, reads};
use crate::history::{Offset, Partition, Value};

pub(super) fn check(indexed: &IndexedHistory, result: &mut CheckResult) {
    let mut positions: BTreeMap<&Value, Vec<(Partition, Offset)>> = BTreeMap::new();
    for (&position, &value) in &indexed.log {
        positions.entry(value).or_default().push(position);
    }
    lost(indexed, &positions, result);
    for (value, positions) in &positions {
        if positions.len() == 2 && indexed.resent.contains(value) {
            result.resent += 1;
        } else if positions.len() > 1 {
            result.add_violation(Rule::Duplicated, || format!("{value} is at {positions:?}"));
        }
    }
    inconsistent(indexed, result);
    reordered(indexed, result);
}

fn lost(
    indexed: &IndexedHistory,
    positions: &BTreeMap<&Value, Vec<(Partition, Offset)>>,
    result: &mut CheckResult,
) {
    for (value, acknowledged) in &indexed.acknowledged {
        let found = positions.get(value).map_or(&[][..], Vec::as_slice);
        let position = (acknowledged.partition, acknowledged.offset);
        if found.is_empty() {
            let instead = indexed.log.get(&position);
            result.add_violation(Rule::Lost, || {
                let instead = instead.map_or("nothing".into(), ToString::to_string);
                format!("{value} was acknowledged at {position:?}, where {instead} is now")
            });
        } else if acknowledged.offset >= 0 && !found.contains(&position) {
            result.add_violation(Rule::Inconsistent, || {
                format!("{value} was acknowledged at {position:?} and is at {found:?}")
            });
        }
    }
}

/// Checks that all readers agree, including on records missing from the final log.
fn inconsistent(indexed: &IndexedHistory, result: &mut CheckResult) {
    let mut seen = indexed.log.clone();
    let mut gone = BTreeSet::new();
    // Include the final reader, whose two reads of an offset may differ.
    let readers = indexed.history.consumers.iter().chain([&indexed.history.last_read]);
    for reader in readers {
        for (partition, offset, value) in reads(reader) {
            let position = (partition, offset);
            let first = *seen.entry(position).or_insert(value);
            if first != value {
                result.add_violation(Rule::Inconsistent, || {
                    format!(
                        "{} read {value} at {position:?}, where others have {first}",
                        reader.name
                    )
                });
            } else if !indexed.log.contains_key(&position) && gone.insert(position) {
                result.add_violation(Rule::Inconsistent, || {
                    format!("{} read {value} at {position:?}, where nothing is now", reader.name)
                });
            }
        }
    }
}

/// A producer's numbers rise with the offsets of a partition.
fn reordered(indexed: &IndexedHistory, result: &mut CheckResult) {
    let mut highest: BTreeMap<(Partition, &str), (u64, Offset)> = BTreeMap::new();
    let in_order = |value: &Value| !indexed.resent.contains(value);
    for (&(partition, offset), value) in indexed.log.iter().filter(|(_, value)| in_order(value)) {
        let last = highest.entry((partition, &value.producer)).or_insert((value.number, offset));
        if value.number < last.0 {
            let (number, at) = *last;
            result.add_violation(Rule::Reordered, || {
                format!(
                    "partition {partition}: {value} at {offset} after {}:{number} at {at}",
                    value.producer
                )
            });
        } else {
            *last = (value.number, offset);
        }
    }
}
