//! Consistency checks over the client history, based on Jepsen's Kafka workload.
//!
//! - an acknowledged record is in the final log at its acknowledged offset ([`log`]);
//! - no value is duplicated, and each partition preserves producer order ([`log`]);
//! - all reads of a partition and offset return the same value ([`log`]);
//! - a consumer's offsets increase without gaps within an assignment ([`polls`]);
//! - a group's committed offsets never pass what was read, and never go back ([`commits`]);
//! - the group has seen every acknowledged record ([`polls`]);
//! - committed transactions are complete, and aborted ones are never read ([`copies`]);
//! - transactions copy each record once, consistently with their offsets ([`copied_once`]);
//! - a compacted topic has the last value of each key ([`latest`]);
//! - gaps between acknowledgements are measured but never fail a run ([`gaps`]).

mod commits;
mod copied_once;
mod copies;
mod gaps;
mod latest;
mod log;
mod polls;
#[cfg(test)]
mod tests;
#[cfg(test)]
mod transaction_tests;

use std::collections::{BTreeMap, BTreeSet};

pub(crate) use copied_once::uncopied;

use crate::history::{Client, Event, History, Offset, Partition, Value};

/// Violations reported in detail per rule.
const EXAMPLES: usize = 5;

/// A consistency rule.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Rule {
    Lost,
    Duplicated,
    Inconsistent,
    Reordered,
    NotMonotonic,
    Skipped,
    CommittedUnread,
    CommitsWentBack,
    Unseen,
    TransactionLost,
    TransactionTorn,
    TransactionDoubled,
    AbortedRead,
    Outdated,
}

impl Rule {
    /// Returns the name of the violation.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Lost => "acknowledged records lost",
            Self::Duplicated => "records duplicated",
            Self::Inconsistent => "offsets with two values",
            Self::Reordered => "records out of their producer's order",
            Self::NotMonotonic => "polls that went back",
            Self::Skipped => "records that a poll left out",
            Self::CommittedUnread => "commits beyond what was read",
            Self::CommitsWentBack => "committed offsets that went back",
            Self::Unseen => "acknowledged records that the group never read",
            Self::TransactionLost => "committed transactions lost",
            Self::TransactionTorn => "transactions of which a part is there",
            Self::TransactionDoubled => "transactions that are there twice",
            Self::AbortedRead => "aborted transactions that were read",
            Self::Outdated => "keys of a compacted topic without their last value",
        }
    }
}

/// The result of checking a history.
#[derive(Debug, Clone, Default)]
pub(crate) struct Verdict {
    pub(crate) attempted: usize,
    pub(crate) acknowledged: usize,
    /// Duplicates resent under a new producer epoch, which no broker can detect.
    pub(crate) sent_again: usize,
    /// Committed transactions.
    pub(crate) transactions: usize,
    /// Writes given up after all retries, by error.
    pub(crate) failed: BTreeMap<String, usize>,
    /// Violation count and first examples, by rule.
    breaches: BTreeMap<Rule, (usize, Vec<String>)>,
    /// The longest time without an acknowledgement, in nanoseconds, by producer.
    pub(crate) longest_gap: BTreeMap<String, u64>,
    /// The longest time in which a copier committed nothing, in nanoseconds.
    pub(crate) longest_pause: Option<u64>,
}

impl Verdict {
    pub(crate) fn count(&self, rule: Rule) -> usize {
        self.breaches.get(&rule).map_or(0, |(count, _)| *count)
    }

    pub(crate) fn is_clean(&self) -> bool {
        self.breaches.is_empty()
    }

    /// Returns one line per violated rule and per example.
    pub(crate) fn describe(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for (rule, (count, told)) in &self.breaches {
            lines.push(format!("{count} {}", rule.name()));
            lines.extend(told.iter().map(|breach| format!("  {breach}")));
        }
        lines
    }

    fn breach(&mut self, rule: Rule, tell: impl FnOnce() -> String) {
        let (count, told) = self.breaches.entry(rule).or_default();
        *count += 1;
        if told.len() < EXAMPLES {
            told.push(tell());
        }
    }
}

/// The acknowledged position of a record. A negative offset means unknown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Place {
    partition: Partition,
    offset: Offset,
}

/// The history, indexed for the checks.
struct Facts<'a> {
    history: &'a History,
    acknowledged: BTreeMap<Value, Place>,
    /// Values in flight when their producer bumped its epoch.
    sent_again: BTreeSet<Value>,
    /// The log at the end.
    log: BTreeMap<(Partition, Offset), &'a Value>,
}

/// Checks a run.
pub(crate) fn check(history: &History) -> Verdict {
    let mut verdict = Verdict::default();
    let mut acknowledged = BTreeMap::new();
    for producer in &history.producers {
        for (_, event) in &producer.events {
            match event {
                Event::Attempt { .. } => verdict.attempted += 1,
                Event::Failed { error, .. } => {
                    *verdict.failed.entry(error.clone()).or_default() += 1;
                }
                Event::Acknowledged { number, partition, offset } => {
                    let value = Value { producer: producer.name.clone(), number: *number };
                    acknowledged.insert(value, Place { partition: *partition, offset: *offset });
                }
                _ => {}
            }
        }
    }
    verdict.acknowledged = acknowledged.len();
    let mut log = BTreeMap::new();
    for (partition, offset, value) in reads(&history.last_read) {
        log.insert((partition, offset), value);
    }
    let sent_again = history.producers.iter().flat_map(sent_again).collect();
    let facts = Facts { history, acknowledged, sent_again, log };
    log::check(&facts, &mut verdict);
    polls::check(&facts, &mut verdict);
    commits::check(history, &mut verdict);
    copies::check(&facts, &mut verdict);
    latest::check(history, &mut verdict);
    verdict.longest_gap = gaps::longest(&history.producers);
    verdict.longest_pause = gaps::of_transactions(&history.copiers);
    verdict
}

fn sent_again(producer: &Client) -> BTreeSet<Value> {
    let (mut open, mut again) = (BTreeSet::new(), BTreeSet::new());
    for (_, event) in &producer.events {
        match event {
            Event::Attempt { number, .. } => {
                open.insert(*number);
            }
            Event::Acknowledged { number, .. } | Event::Failed { number, .. } => {
                open.remove(number);
            }
            Event::NewEpoch => again.extend(open.iter().copied()),
            _ => {}
        }
    }
    let value = |number| Value { producer: producer.name.clone(), number };
    again.into_iter().map(value).collect()
}

/// Counts acknowledged values that no consumer has read yet.
pub(crate) fn unseen(history: &History) -> usize {
    let seen: BTreeSet<&Value> =
        history.consumers.iter().flat_map(reads).map(|(_, _, value)| value).collect();
    let acknowledged = history.producers.iter().flat_map(|producer| {
        producer.events.iter().filter_map(|(_, event)| match event {
            Event::Acknowledged { number, .. } => {
                Some(Value { producer: producer.name.clone(), number: *number })
            }
            _ => None,
        })
    });
    acknowledged.filter(|value| !seen.contains(value)).count()
}

/// Everything that a client read.
fn reads(client: &Client) -> impl Iterator<Item = (Partition, Offset, &Value)> {
    client.events.iter().filter_map(|(_, event)| match event {
        Event::Read { partition, offset, value } => Some((*partition, *offset, value)),
        _ => None,
    })
}
