//! The apps whose throughput is measured.

use super::input::Input::{self, Clicks, Lines, Nexmark, NexmarkWithoutBids, Orders};
use super::job::Guarantee;
use crate::digest::Compare;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Shape {
    Stateless,
    Join,
    Aggregate,
}

#[derive(Debug)]
pub(super) struct Row {
    /// The app's name in both workers.
    pub(super) app: &'static str,
    pub(super) title: &'static str,
    pub(super) shape: Shape,
    pub(super) input: Input,
    /// Records to generate. Rows with the same input and count share topics.
    pub(super) records: u64,
    pub(super) reads: &'static [&'static str],
}

impl Row {
    /// Returns the guarantee that Vltava chooses if none is configured.
    pub(super) fn default_guarantee(&self) -> Guarantee {
        if self.shape == Shape::Stateless { Guarantee::AtLeastOnce } else { Guarantee::ExactlyOnce }
    }

    pub(super) fn compare(&self) -> Compare {
        if self.shape == Shape::Aggregate { Compare::LastOfKey } else { Compare::All }
    }
}

const fn row(
    app: &'static str,
    title: &'static str,
    shape: Shape,
    input: Input,
    records: u64,
    reads: &'static [&'static str],
) -> Row {
    Row { app, title, shape, input, records, reads }
}

/// Simple apps come first, so that they warm up the code that all apps share.
pub(super) const ALL: [Row; 13] = {
    use Shape::{Aggregate, Join, Stateless};
    [
        row("q0", "Nexmark q0", Stateless, Nexmark, 600_000, &["bids"]),
        row("q1", "Nexmark q1", Stateless, Nexmark, 600_000, &["bids"]),
        row("q2", "Nexmark q2", Stateless, Nexmark, 1_200_000, &["bids"]),
        row("q3", "Nexmark q3", Join, NexmarkWithoutBids, 300_000, &["persons", "auctions"]),
        row("q4", "Nexmark q4", Aggregate, Nexmark, 300_000, &["auctions", "bids"]),
        row("q5", "Nexmark q5", Aggregate, Nexmark, 200_000, &["bids"]),
        row("q6", "Nexmark q6", Aggregate, Nexmark, 300_000, &["auctions", "bids"]),
        row("q7", "Nexmark q7", Aggregate, Nexmark, 300_000, &["bids"]),
        row("q8", "Nexmark q8", Join, NexmarkWithoutBids, 100_000, &["persons", "auctions"]),
        row("word-count", "Word count", Aggregate, Lines, 40_000, &["lines"]),
        row("windowed-count", "Windowed count", Aggregate, Clicks, 300_000, &["clicks"]),
        row("table-join", "Stream-table join", Join, Clicks, 300_000, &["users", "clicks"]),
        row("stream-join", "Stream-stream join", Join, Orders, 120_000, &["orders", "payments"]),
    ]
};
