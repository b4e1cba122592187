//! The compacted topic at the end: each key has the value of the last committed transaction, or
//! acknowledged write, of it.

use std::collections::BTreeMap;

use super::{CheckResult, Rule, copies};
use crate::copies::overwritten;
use crate::history::{Event, History, TransactionEnd};

/// Values that a key may have by now: numbers of transactions, `None` when it may be deleted.
type Possible = Vec<Option<u64>>;

pub(super) fn check(history: &History, result: &mut CheckResult) {
    let mut latest: BTreeMap<&str, Option<u64>> = BTreeMap::new();
    for (_, event) in &history.last_copies.events {
        if let Event::Latest { key, number, .. } = event {
            latest.insert(key, *number);
        }
    }
    for (key, possible) in possible(history) {
        let is = latest.get(&*key).copied().flatten();
        if !possible.contains(&is) {
            result.add_violation(Rule::Outdated, || {
                format!("{key} is {is:?}, and should be {possible:?}")
            });
        }
    }
}

fn possible(history: &History) -> BTreeMap<String, Possible> {
    let mut values: BTreeMap<String, Possible> = BTreeMap::new();
    // In the order of their numbers.
    for (transaction, end) in copies::ends(history.copiers.iter().chain(&history.overwriters)) {
        for (key, deleted) in overwritten(transaction.number) {
            let value = (!deleted).then_some(transaction.number);
            let key = format!("{}/{key}", transaction.producer);
            let possible = values.entry(key).or_insert_with(|| vec![None]);
            match end {
                TransactionEnd::Committed => *possible = vec![value],
                // The commit may have succeeded.
                TransactionEnd::Requested => possible.push(value),
                TransactionEnd::Aborted => {}
            }
        }
    }
    values
}
