//! Runs both examples to completion and checks them against independent counts.

use std::collections::BTreeMap;

use crate::process::{Example, Process};

/// Counts words as `tr`, `sort` and `uniq -c` would.
pub(crate) fn count_words(text: &str) -> BTreeMap<String, u64> {
    let mut counts = BTreeMap::new();
    for word in text
        .to_lowercase()
        .split(|c: char| !c.is_alphanumeric() && c != '_')
        .filter(|word| !word.is_empty())
    {
        *counts.entry(word.to_owned()).or_default() += 1;
    }
    counts
}

/// Returns the last count that the sink wrote for each key.
pub(crate) fn last_counts(text: &str) -> BTreeMap<String, u64> {
    let pair = |line: &str| {
        let (key, count) = line.split_once('\t')?;
        Some((key.to_owned(), count.parse().ok()?))
    };
    text.lines().map(|line| pair(line).unwrap_or_else(|| panic!("not a count: '{line}'"))).collect()
}

#[test]
fn wordcount_counts_every_word_once() {
    let example = Example::copy("wordcount");
    let up = Process::up(["-f", example.dir(), "--data-dir", &example.data_dir(), "--once"]);
    let (status, stderr) = up.wait();
    assert!(status.success(), "{stderr}");
    assert!(stderr.contains("written, 0 late, 0 failed"), "{stderr}");
    assert_eq!(last_counts(&example.read("counts.txt")), count_words(&example.read("lines.txt")));
}

#[test]
fn second_run_processes_only_appended_lines() {
    let example = Example::copy("wordcount");
    let args = ["-f", example.dir(), "--data-dir", &example.data_dir(), "--once"];
    assert!(Process::up(args).wait().0.success());
    let first = example.read("counts.txt");

    assert!(Process::up(args).wait().0.success());
    assert_eq!(example.read("counts.txt"), first, "nothing is counted twice");

    example.append("lines.txt", "the zugvogel and the zugvogel\n");
    assert!(Process::up(args).wait().0.success());
    let counts = last_counts(&example.read("counts.txt"));
    assert_eq!(counts, count_words(&example.read("lines.txt")));
    assert_eq!(counts["zugvogel"], 2);
}

#[test]
fn users_per_region_follows_moves() {
    let example = Example::copy("users-per-region");
    let up = Process::up(["-f", example.dir(), "--ephemeral", "--once"]);
    let (status, stderr) = up.wait();
    assert!(status.success(), "{stderr}");

    let mut region_of = BTreeMap::new();
    for line in example.read("moves.txt").lines() {
        let (user, region) = line.split_once(' ').expect("a user and a region");
        region_of.insert(user.to_owned(), region.to_owned());
    }
    let mut expected: BTreeMap<String, u64> = BTreeMap::new();
    for region in region_of.into_values() {
        *expected.entry(region).or_default() += 1;
    }
    let mut found = last_counts(&example.read("regions.txt"));
    found.retain(|_, count| *count > 0);
    assert_eq!(found, expected);
}

#[test]
fn topic_status_does_not_count_transaction_markers() {
    let example = Example::copy("wordcount");
    let args = ["-f", example.dir(), "--data-dir", &example.data_dir(), "--once"];
    assert!(Process::up(args).wait().0.success());
    let (_, output) = Process::up(args).wait();
    let expected =
        format!("Topic/word-counts Ready: {} records", example.read("counts.txt").lines().count());
    assert!(output.replace(',', "").contains(&expected), "{expected}: {output}");
}
