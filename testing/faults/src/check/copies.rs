//! Checks that committed transactions are complete and aborted ones are never read.

use std::collections::{BTreeMap, BTreeSet};

use super::{Facts, Rule, Verdict, copied_once};
use crate::copies::{Copied, PARTS, Ranges};
use crate::history::{Client, Event, History, Offset, Partition, TransactionEnd, Value};

/// Transaction outcomes.
type Ends = BTreeMap<Value, TransactionEnd>;

pub(super) fn check(facts: &Facts, verdict: &mut Verdict) {
    let history = facts.history;
    if history.copiers.is_empty() {
        return;
    }
    let of_all = ends(history.copiers.iter().chain(&history.overwriters));
    let of_copiers = ends(&history.copiers);
    let is_committed = |end: &&TransactionEnd| **end == TransactionEnd::Committed;
    verdict.transactions = of_copiers.values().filter(is_committed).count();
    for reader in history.followers.iter().chain([&history.last_copies]) {
        aborted_read(reader, &of_all, verdict);
    }
    inconsistent(history, verdict);
    let found = whole(history, &of_copiers, verdict);
    copied_once::check(facts, &found, verdict);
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
fn aborted_read(reader: &Client, ends: &Ends, verdict: &mut Verdict) {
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
            verdict.breach(Rule::AbortedRead, || format!("{}: {transaction}", reader.name));
        }
    }
}

/// Checks that every record read is still at the same offset at the end.
fn inconsistent(history: &History, verdict: &mut Verdict) {
    let last: BTreeMap<_, _> = copies(&history.last_copies).collect();
    for reader in &history.followers {
        for (place, copy) in copies(reader) {
            if last.get(&place) != Some(&copy) {
                verdict.breach(Rule::Inconsistent, || {
                    let now = last.get(&place).map_or("nothing".into(), ToString::to_string);
                    format!(
                        "{} read {copy} at {place:?} of the copies, where {now} is now",
                        reader.name
                    )
                });
            }
        }
    }
}

/// Checks that committed records appear exactly once. Returns the ranges of each transaction found.
fn whole<'a>(
    history: &'a History,
    ends: &Ends,
    verdict: &mut Verdict,
) -> BTreeMap<&'a Value, &'a Ranges> {
    let mut parts: BTreeMap<&Value, BTreeSet<u64>> = BTreeMap::new();
    let mut found = BTreeMap::new();
    for (place, copy) in copies(&history.last_copies) {
        found.insert(&copy.transaction, &copy.ranges);
        if !parts.entry(&copy.transaction).or_default().insert(copy.part) {
            verdict
                .breach(Rule::TransactionDoubled, || format!("{copy} is at {place:?} once more"));
        }
    }
    for (transaction, parts) in &parts {
        if parts.len() as u64 != PARTS {
            verdict.breach(Rule::TransactionTorn, || {
                format!("of the {PARTS} copies of {transaction} there are {parts:?}")
            });
        }
    }
    for (transaction, end) in ends {
        if *end == TransactionEnd::Committed && !found.contains_key(transaction) {
            verdict.breach(Rule::TransactionLost, || format!("{transaction} was committed"));
        }
    }
    found
}
