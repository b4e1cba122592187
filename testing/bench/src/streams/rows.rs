//! The apps whose throughput is measured.

use super::digest::Compare::{self, All, LastOfKey};
use super::input::Input::{self, Clicks, Lines, Nexmark, NexmarkWithoutBids, Orders};

#[derive(Debug)]
pub(super) struct Row {
    pub(super) name: &'static str,
    /// The app's name in both workers.
    pub(super) app: &'static str,
    pub(super) input: Input,
    /// Enough records for 2 CPU seconds of a warm Kafka Streams. Rows with the same input and count
    /// share topics.
    pub(super) records: u64,
    pub(super) reads: &'static [&'static str],
    pub(super) compare: Compare,
}

const fn row(
    (name, app): (&'static str, &'static str),
    (input, records): (Input, u64),
    reads: &'static [&'static str],
    compare: Compare,
) -> Row {
    Row { name, app, input, records, reads, compare }
}

pub(super) const WORD_COUNT: Row =
    row(("word count", "word-count"), (Lines, 120_000), &["lines"], LastOfKey);
pub(super) const Q1: Row = row(("Nexmark q1", "q1"), (Nexmark, 1_200_000), &["bids"], All);

pub(super) const ALL: [Row; 13] = [
    WORD_COUNT,
    row(("windowed count", "windowed-count"), (Clicks, 600_000), &["clicks"], LastOfKey),
    row(("stream-table join", "table-join"), (Clicks, 600_000), &["users", "clicks"], All),
    row(("stream-stream join", "stream-join"), (Orders, 150_000), &["orders", "payments"], All),
    row(("Nexmark q0", "q0"), (Nexmark, 1_200_000), &["bids"], All),
    Q1,
    row(("Nexmark q2", "q2"), (Nexmark, 1_200_000), &["bids"], All),
    row(("Nexmark q3", "q3"), (NexmarkWithoutBids, 500_000), &["persons", "auctions"], All),
    row(("Nexmark q4", "q4"), (Nexmark, 600_000), &["auctions", "bids"], LastOfKey),
    row(("Nexmark q5", "q5"), (Nexmark, 200_000), &["bids"], LastOfKey),
    row(("Nexmark q6", "q6"), (Nexmark, 600_000), &["auctions", "bids"], LastOfKey),
    row(("Nexmark q7", "q7"), (Nexmark, 600_000), &["bids"], LastOfKey),
    row(("Nexmark q8", "q8"), (NexmarkWithoutBids, 150_000), &["persons", "auctions"], All),
];
