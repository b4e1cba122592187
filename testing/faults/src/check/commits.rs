//! Checks that committed offsets cover only consumed records and are never lost.

use std::collections::BTreeMap;

use super::{CheckResult, Rule};
use crate::history::{Client, Event, History, Offset, Partition, Time};

pub(super) fn check(history: &History, result: &mut CheckResult) {
    for consumer in &history.consumers {
        one_consumer(consumer, result);
    }
    across_assignments(history, result);
}

/// Within an assignment, commits never regress or pass the consumed position.
fn one_consumer(consumer: &Client, result: &mut CheckResult) {
    let mut read: BTreeMap<Partition, Offset> = BTreeMap::new();
    let mut committed: BTreeMap<Partition, Offset> = BTreeMap::new();
    for (_, event) in &consumer.events {
        match event {
            Event::Assigned(_) | Event::Revoked(_) => committed.clear(),
            Event::Read { partition, offset, .. } => {
                let highest = read.entry(*partition).or_insert(*offset);
                *highest = (*highest).max(*offset);
            }
            Event::Committed { partition, offset } => {
                let next = read.get(partition).map_or(0, |highest| highest + 1);
                if *offset > next {
                    result.add_violation(Rule::CommittedUnread, || {
                        format!("{}: {partition}@{offset}, read up to {next}", consumer.name)
                    });
                }
                let before = committed.insert(*partition, *offset);
                if let Some(before) = before.filter(|before| offset < before) {
                    result.add_violation(Rule::CommitRegressed, || {
                        format!("{}: {partition}@{offset} after {before}", consumer.name)
                    });
                }
            }
            _ => {}
        }
    }
}

/// New owners and the final offsets must be at or after the last acknowledged commit.
fn across_assignments(history: &History, result: &mut CheckResult) {
    let mut commits: BTreeMap<Partition, Vec<(Time, Offset)>> = BTreeMap::new();
    for (time, event) in history.consumers.iter().flat_map(|consumer| &consumer.events) {
        if let Event::Committed { partition, offset } = event {
            commits.entry(*partition).or_default().push((*time, *offset));
        }
    }
    let committed_before = |partition: Partition, before: Time| {
        let known = commits.get(&partition)?;
        known.iter().filter(|(time, _)| *time < before).map(|(_, offset)| *offset).max()
    };
    for consumer in &history.consumers {
        for (partition, assigned_at, first) in first_reads(consumer) {
            let committed = committed_before(partition, assigned_at);
            if let Some(committed) = committed.filter(|&committed| first < committed) {
                result.add_violation(Rule::CommitRegressed, || {
                    format!(
                        "{} resumed at {partition}@{first}, the group had committed {committed}",
                        consumer.name
                    )
                });
            }
        }
    }
    for (&partition, &last) in &history.group_offsets {
        let committed = committed_before(partition, Time::MAX);
        if let Some(committed) = committed.filter(|&committed| last < committed) {
            result.add_violation(Rule::CommitRegressed, || {
                format!("at the end {partition}@{last}, the group had committed {committed}")
            });
        }
    }
}

/// For each partition of each assignment: when it was given, and the offset that was read first.
fn first_reads(consumer: &Client) -> Vec<(Partition, Time, Offset)> {
    let mut waiting: BTreeMap<Partition, Time> = BTreeMap::new();
    let mut found = Vec::new();
    for (time, event) in &consumer.events {
        match event {
            Event::Assigned(partitions) => {
                waiting = partitions.iter().map(|partition| (*partition, *time)).collect();
            }
            Event::Revoked(_) => waiting.clear(),
            Event::Read { partition, offset, .. } => {
                if let Some(assigned_at) = waiting.remove(partition) {
                    found.push((*partition, assigned_at, *offset));
                }
            }
            _ => {}
        }
    }
    found
}
