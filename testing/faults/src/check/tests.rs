//! Each rule is broken once, and only that rule.

use super::*;
use crate::history::Client;

pub(super) fn client(name: &str, lines: &[&str]) -> Client {
    // Times are the numbers of the lines, in units that make gaps easy to read.
    let text: String = lines
        .iter()
        .enumerate()
        .map(|(i, line)| format!("{}\t{}\n", line.replace(' ', "\t"), (i + 1) * 10))
        .collect();
    Client::parse(name, &text).unwrap()
}

/// Two records of `p`, acknowledged at 0@0 and 0@1, read by `c` and committed.
fn healthy() -> History {
    History {
        producers: vec![client("p", &["T 0 0", "T 1 0", "K 0 0 0", "K 1 0 1", "E"])],
        consumers: vec![client("c", &["A 0", "P 0 0 p:0", "P 0 1 p:1", "C 0 2", "E"])],
        last_read: client("last", &["L 0 0 2", "P 0 0 p:0", "P 0 1 p:1", "E"]),
        group_offsets: [(0, 2)].into(),
        ..Default::default()
    }
}

pub(super) fn broken(history: &History) -> Vec<(Rule, usize)> {
    check(history).violations.iter().map(|(rule, (count, _))| (*rule, *count)).collect()
}

#[test]
fn healthy_run_is_clean() {
    let result = check(&healthy());
    assert!(result.is_clean(), "{:?}", result.describe());
    assert_eq!((result.attempted, result.acknowledged), (2, 2));
    assert_eq!(unseen(&healthy()), 0);
}

#[test]
fn detects_lost_acknowledged_record() {
    let mut history = healthy();
    history.consumers = vec![client("c", &["A 0", "P 0 0 p:0", "C 0 1"])];
    history.group_offsets = [(0, 1)].into();
    history.last_read = client("last", &["P 0 0 p:0"]);
    assert_eq!(broken(&history), [(Rule::Lost, 1)]);
}

#[test]
fn read_record_that_disappears_is_inconsistent_even_if_unacknowledged() {
    let mut history = healthy();
    history.producers = vec![client("p", &["T 0 0", "T 1 0", "K 0 0 0", "F 1 0 TIMED_OUT"])];
    history.last_read = client("last", &["P 0 0 p:0"]);
    assert_eq!(broken(&history), [(Rule::Inconsistent, 1)]);
    assert_eq!(check(&history).failed, [("TIMED_OUT".to_owned(), 1)].into());
}

#[test]
fn detects_duplicates() {
    let mut history = healthy();
    history.last_read = client("last", &["P 0 0 p:0", "P 0 1 p:1", "P 0 2 p:1"]);
    assert_eq!(broken(&history), [(Rule::Duplicated, 1)]);
}

#[test]
fn new_epoch_may_duplicate_in_flight_records() {
    let mut history = healthy();
    history.last_read = client("last", &["P 0 0 p:0", "P 0 1 p:1", "P 0 2 p:0"]);
    history.producers = vec![client("p", &["T 0 0", "T 1 0", "B", "K 0 0 2", "K 1 0 1"])];
    assert_eq!(broken(&history), []);
    assert_eq!(check(&history).resent, 1);
    // Acknowledged before the epoch bump.
    history.producers = vec![client("p", &["T 0 0", "T 1 0", "K 0 0 0", "B", "K 1 0 1"])];
    assert_eq!(broken(&history), [(Rule::Duplicated, 1)]);
}

#[test]
fn record_at_other_than_acknowledged_offset_is_inconsistent() {
    let mut history = healthy();
    history.producers = vec![client("p", &["T 0 0", "T 1 0", "K 0 0 0", "K 1 0 7"])];
    assert_eq!(broken(&history), [(Rule::Inconsistent, 1)]);
    // A duplicate-sequence response has no offset.
    history.producers = vec![client("p", &["T 0 0", "T 1 0", "K 0 0 0", "K 1 0 -1"])];
    assert_eq!(broken(&history), []);
}

#[test]
fn detects_readers_that_disagree() {
    let mut history = healthy();
    history.consumers.push(client("d", &["A 0", "P 0 0 p:1"]));
    assert_eq!(broken(&history), [(Rule::Inconsistent, 1)]);
}

#[test]
fn detects_reordered_records() {
    let mut history = healthy();
    history.producers = vec![client("p", &["T 0 0", "T 1 0", "K 0 0 1", "K 1 0 0"])];
    history.consumers = vec![client("c", &["A 0", "P 0 0 p:1", "P 0 1 p:0", "C 0 2"])];
    history.last_read = client("last", &["P 0 0 p:1", "P 0 1 p:0"]);
    assert_eq!(broken(&history), [(Rule::Reordered, 1)]);
}

#[test]
fn polls_neither_rewind_nor_skip() {
    let mut history = healthy();
    history.consumers = vec![client("c", &["A 0", "P 0 0 p:0", "P 0 1 p:1", "P 0 0 p:0", "C 0 2"])];
    assert_eq!(broken(&history), [(Rule::NotMonotonic, 1)]);

    let mut history = healthy();
    history.last_read = client("last", &["P 0 0 p:0", "P 0 1 q:0", "P 0 2 p:1"]);
    history.producers = vec![client("p", &["T 0 0", "T 1 0", "K 0 0 0", "K 1 0 2"])];
    history.consumers = vec![client("c", &["A 0", "P 0 0 p:0", "P 0 2 p:1", "C 0 3"])];
    history.group_offsets = [(0, 3)].into();
    assert_eq!(broken(&history), [(Rule::Skipped, 1)]);
}

#[test]
fn allows_rereading_uncommitted_records_after_rebalance() {
    let mut history = healthy();
    history.consumers = vec![client(
        "c",
        &["A 0", "P 0 0 p:0", "C 0 1", "P 0 1 p:1", "V 0", "A 0", "P 0 1 p:1", "C 0 2"],
    )];
    assert_eq!(broken(&history), []);
}

#[test]
fn detects_commit_of_unread_records() {
    let mut history = healthy();
    history.consumers = vec![client("c", &["A 0", "P 0 0 p:0", "P 0 1 p:1", "C 0 3"])];
    history.group_offsets = [(0, 3)].into();
    assert_eq!(broken(&history), [(Rule::CommittedUnread, 1)]);
}

#[test]
fn detects_lost_commit_at_rebalance_and_at_end() {
    let mut history = healthy();
    history.consumers = vec![client(
        "c",
        &["A 0", "P 0 0 p:0", "P 0 1 p:1", "C 0 2", "V 0", "A 0", "P 0 0 p:0", "P 0 1 p:1"],
    )];
    assert_eq!(broken(&history), [(Rule::CommitRegressed, 1)]);

    let mut history = healthy();
    history.group_offsets = [(0, 1)].into();
    assert_eq!(broken(&history), [(Rule::CommitRegressed, 1)]);
}

#[test]
fn unconsumed_records_are_unseen() {
    let mut history = healthy();
    history.consumers = vec![client("c", &["A 0", "P 0 0 p:0", "C 0 1"])];
    history.group_offsets.clear();
    assert_eq!(broken(&history), [(Rule::Unseen, 1)]);
    assert_eq!(unseen(&history), 1);
}

#[test]
fn measures_longest_acknowledgement_gap_per_partition() {
    let mut history = healthy();
    // 0 is acknowledged at 30 and 70; 1 is tried at 20 and never answered until the end at 80.
    history.producers =
        vec![client("p", &["T 0 0", "T 1 1", "K 0 0 0", "T 2 0", "N x", "N x", "K 2 0 1", "E"])];
    assert_eq!(check(&history).longest_gap["p"], 60);
    history.producers =
        vec![client("p", &["T 0 0", "N x", "K 0 0 0", "T 2 0", "N x", "N x", "K 2 0 1", "E"])];
    assert_eq!(check(&history).longest_gap["p"], 40);
}

#[test]
fn counts_violations_and_reports_first_few() {
    let mut history = healthy();
    let lines: Vec<String> = (0..20).map(|i| format!("K {i} 0 {i}")).collect();
    let lines: Vec<&str> = lines.iter().map(String::as_str).collect();
    history.producers = vec![client("p", &lines)];
    let result = check(&history);
    assert_eq!(result.count(Rule::Lost), 18);
    let examples = result.describe();
    assert_eq!(examples.len(), 1 + EXAMPLES);
    assert!(examples[0].contains("18 acknowledged records lost"), "{examples:?}");
}
