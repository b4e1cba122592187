//! Checks that committed transactions are complete and aborted ones are never read.

use std::collections::{BTreeMap, BTreeSet};

use super::{CheckResult, IndexedHistory, Rule, copied_once};
use crate::copies::{Copied, PARTS, Ranges};
use crate::history::{Client, Event, History, Offset, Partition, TransactionEnd, Value};

/// Transaction outcomes.
type Ends = BTreeMap<Value, TransactionEnd>;

pub(super) fn check(indexed: &IndexedHistory, result: &mut CheckResult) {
    let history = indexed.history;
    if history.copiers.is_empty() {
        return;
    }
    let all_outcomes = ends(history.copiers.iter().chain(&history.overwriters));
    let copier_outcomes = ends(&history.copiers);
    let is_committed = |end: &&TransactionEnd| **end == TransactionEnd::Committed;
    result.transactions = copier_outcomes.values().filter(is_committed).count();
    for reader in history.followers.iter().chain([&history.last_copies]) {
        aborted_read(reader, &all_outcomes, result);
    }
    inconsistent(history, result);
    let found = check_complete(history, &copier_outcomes, result);
    copied_once::check(indexed, &found, result);
}

/// Returns the last reported state of each transaction.
pub(super) fn ends<'a>(copiers: impl IntoIterator<Item = &'a Client>) -> Ends {
    let mut ends = Ends::new();
    for copier in copiers {
        for (number, end, _) in transactions(copier) {
            ends.insert(Value { producer: copier.name.clone(), number }, end);
        }
    }
    ends
}

pub(super) fn transactions(
    copier: &Client,
) -> impl Iterator<Item = (u64, TransactionEnd, &Ranges)> {
    copier.events.iter().filter_map(|(_, event)| match event {
        Event::Transaction { number, end, ranges } => Some((*number, *end, ranges)),
        _ => None,
    })
}

fn copies(reader: &Client) -> impl Iterator<Item = ((Partition, Offset), &Copied)> {
    reader.events.iter().filter_map(|(_, event)| match event {
        Event::Copied { partition, offset, copy } => Some(((*partition, *offset), copy)),
        _ => None,
    })
}

/// Detects reads of aborted records.
fn aborted_read(reader: &Client, ends: &Ends, result: &mut CheckResult) {
    let copied = copies(reader).map(|(_, copy)| copy.transaction.clone());
    let latest = reader.events.iter().filter_map(|(_, event)| match event {
        Event::Latest { key, number: Some(number), .. } => {
            let producer = key.split('/').next().unwrap_or_default().to_owned();
            Some(Value { producer, number: *number })
        }
        _ => None,
    });
    let read: BTreeSet<Value> = copied.chain(latest).collect();
    for transaction in read {
        if matches!(ends.get(&transaction), None | Some(TransactionEnd::Aborted)) {
            result.add_violation(Rule::AbortedRead, || format!("{}: {transaction}", reader.name));
        }
    }
}

/// Checks that every record read is still at the same offset at the end.
fn inconsistent(history: &History, result: &mut CheckResult) {
    let last: BTreeMap<_, _> = copies(&history.last_copies).collect();
    for reader in &history.followers {
        for (position, copy) in copies(reader) {
            if last.get(&position) != Some(&copy) {
                result.add_violation(Rule::Inconsistent, || {
                    let now = last.get(&position).map_or("nothing".into(), ToString::to_string);
                    format!(
                        "{} read {copy} at {position:?} of the copies, where {now} is now",
                        reader.name
                    )
                });
            }
        }
    }
}

/// Checks that committed records appear exactly once. Returns the ranges of each transaction found.
fn check_complete<'a>(
    history: &'a History,
    ends: &Ends,
    result: &mut CheckResult,
) -> BTreeMap<&'a Value, &'a Ranges> {
    let mut parts: BTreeMap<&Value, BTreeSet<u64>> = BTreeMap::new();
    let mut found = BTreeMap::new();
    for (position, copy) in copies(&history.last_copies) {
        found.insert(&copy.transaction, &copy.ranges);
        if !parts.entry(&copy.transaction).or_default().insert(copy.part) {
            result.add_violation(Rule::TransactionDuplicated, || {
                format!("{copy} is at {position:?} once more")
            });
        }
    }
    for (transaction, parts) in &parts {
        if parts.len() as u64 != PARTS {
            result.add_violation(Rule::TransactionPartial, || {
                format!("of the {PARTS} copies of {transaction} there are {parts:?}")
            });
        }
    }
    for (transaction, end) in ends {
        if *end == TransactionEnd::Committed && !found.contains_key(transaction) {
            result.add_violation(Rule::TransactionLost, || format!("{transaction} was committed"));
        }
    }
    found
}
