//! Each rule about transactions is broken once, and only that rule.

use super::tests::{broken, client};
use super::*;
use crate::copies::{PARTS, overwritten};
use crate::history::Client;

/// Transactions `0` and `2` have copied two records each, `1` was aborted.
fn healthy() -> History {
    let written = ["T 0 0", "T 1 0", "K 0 0 0", "K 1 0 1", "T 2 0", "T 3 0", "K 2 0 2", "K 3 0 3"];
    let load = ["P 0 0 p:0", "P 0 1 p:1", "P 0 2 p:2", "P 0 3 p:3"];
    let copied = ["X 0 asked 0@0-2", "X 0 committed 0@0-2", "X 1 aborted 0@2-4"];
    let rest = ["X 2 asked 0@2-4", "X 2 committed 0@2-4"];
    let mut last: Vec<String> = Vec::new();
    last.extend(copies(0, "0@0-2"));
    last.extend(copies(2, "0@2-4"));
    last.extend([0, 2].into_iter().flat_map(latest));
    last.push("C 0 4".into());
    History {
        producers: vec![client("p", &written)],
        last_read: client("last", &load),
        copiers: vec![client("c", &[&copied[..], &rest[..]].concat())],
        followers: vec![lines("follower", &copies(0, "0@0-2"))],
        last_copies: lines("last-follower", &last),
        ..Default::default()
    }
}

fn lines(name: &str, lines: &[String]) -> Client {
    let lines: Vec<&str> = lines.iter().map(String::as_str).collect();
    client(name, &lines)
}

fn copies(number: u64, ranges: &str) -> Vec<String> {
    (0..PARTS).map(|part| format!("Y {part} {number} c:{number}:{part}:{ranges}")).collect()
}

fn latest(number: u64) -> Vec<String> {
    let value = |deleted| if deleted { "-".to_owned() } else { number.to_string() };
    let line = |(i, (key, deleted))| format!("Z {} c/{key} {}", number * 100 + i, value(deleted));
    (0..).zip(overwritten(number)).map(line).collect()
}

/// The history without the lines at the end that `is_gone` chooses.
fn without(is_gone: impl Fn(&Event) -> bool) -> History {
    let mut history = healthy();
    history.last_copies.events.retain(|(_, event)| !is_gone(event));
    history
}

fn copy_of(event: &Event) -> Option<(u64, u64)> {
    match event {
        Event::Copied { copy, .. } => Some((copy.transaction.number, copy.part)),
        _ => None,
    }
}

#[test]
fn healthy_run_is_clean() {
    let result = check(&healthy());
    assert!(result.is_clean(), "{:?}", result.describe());
    assert_eq!(result.transactions, 2);
    assert_eq!(uncopied(&healthy()), 0);
}

#[test]
fn detects_lost_transaction() {
    let history = without(|event| copy_of(event).is_some_and(|(number, _)| number == 2));
    // The group's offsets still cover its input.
    assert_eq!(broken(&history), [(Rule::TransactionLost, 1), (Rule::TransactionPartial, 1)]);
}

#[test]
fn detects_partial_transaction() {
    let history = without(|event| copy_of(event) == Some((2, 1)));
    assert_eq!(broken(&history), [(Rule::TransactionPartial, 1)]);
}

#[test]
fn transaction_with_uncommitted_offsets_is_partial() {
    let mut history = without(|event| matches!(event, Event::Committed { .. }));
    // The copiers would reprocess input, as they would with too low an offset.
    assert_eq!(broken(&history), [(Rule::Unseen, 4), (Rule::TransactionPartial, 1)]);
    history.last_copies.events.extend(client("last-follower", &["C 0 2"]).events);
    assert_eq!(broken(&history), [(Rule::Unseen, 2), (Rule::TransactionPartial, 1)]);
}

#[test]
fn detects_records_copied_twice() {
    let mut history = healthy();
    history.copiers.push(client("d", &["X 0 asked 0@2-4", "X 0 committed 0@2-4"]));
    for mut line in copies(0, "0@2-4") {
        line = line.replace(" 0 c:", " 9 d:");
        history.last_copies.events.extend(client("last-follower", &[&line]).events);
    }
    let keys: Vec<String> = latest(0).iter().map(|line| line.replace("c/", "d/")).collect();
    history.last_copies.events.extend(lines("last-follower", &keys).events);
    assert_eq!(broken(&history), [(Rule::TransactionDuplicated, 1)]);
}

#[test]
fn detects_aborted_reads() {
    let mut history = healthy();
    let line = latest(1).into_iter().find(|line| !line.ends_with('-')).unwrap();
    history.followers.push(client("f", &[&line]));
    assert_eq!(broken(&history), [(Rule::AbortedRead, 1)]);
}

#[test]
fn unconfirmed_commit_may_have_either_outcome() {
    let unconfirmed = |mut history: History| {
        history.copiers =
            vec![client("c", &["X 0 asked 0@0-2", "X 0 committed 0@0-2", "X 2 asked 0@2-4"])];
        history
    };
    assert_eq!(broken(&unconfirmed(healthy())), []);
    assert_eq!(uncopied(&unconfirmed(healthy())), 1);
}

#[test]
fn detects_outdated_key() {
    let is_of = |event: &Event| matches!(event, Event::Latest { number: Some(2), .. });
    let history = without(is_of);
    let values = overwritten(2).filter(|(_, deleted)| !deleted).count();
    assert_eq!(broken(&history), [(Rule::Outdated, values)]);
}

#[test]
fn uncopied_records_are_unseen() {
    let mut history = healthy();
    history.producers.push(client("q", &["T 0 0", "K 0 0 4"]));
    history.last_read.events.extend(client("last", &["P 0 4 q:0"]).events);
    assert_eq!(broken(&history), [(Rule::Unseen, 1)]);
    assert_eq!(uncopied(&history), 1);
}

#[test]
fn measures_longest_gap_between_commits() {
    // Committed at 20 and at 50.
    assert_eq!(check(&healthy()).longest_pause, Some(30));
}
