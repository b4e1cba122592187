//! The description of a workload.

use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Workload {
    /// Identifies the workload on the command line and in the results.
    pub(crate) name: String,
    pub(crate) title: String,
    /// The table in `docs/performance.md`. Defaults to that of the suite.
    pub(crate) table: String,
    pub(crate) kind: Kind,
    pub(crate) charted: bool,
    #[serde(skip)]
    pub(super) is_cold: bool,
}

/// Determines which figures are reported.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Kind {
    /// Records per second and per CPU second.
    Throughput,
    /// Transactions per second and per CPU second. Each counts as one record of a round.
    Commits,
    /// The p99 latency at a load that is the same for all contenders.
    Latency,
    /// The duration and CPU time of a round, such as a startup.
    Duration,
}

impl Workload {
    /// Describes a throughput workload.
    pub(crate) fn new(name: impl Into<String>, title: impl Into<String>) -> Self {
        Self {
            name: name.into(),
            title: title.into(),
            table: String::new(),
            kind: Kind::Throughput,
            charted: false,
            is_cold: false,
        }
    }

    pub(crate) fn kind(self, kind: Kind) -> Self {
        Self { kind, ..self }
    }

    pub(crate) fn table(self, table: &str) -> Self {
        Self { table: table.to_owned(), ..self }
    }

    /// Adds the ratio of the first subject to the first peer to the chart.
    pub(crate) fn charted(self) -> Self {
        Self { charted: true, ..self }
    }

    /// Skips the warm-up, for a workload that measures newly started processes.
    pub(crate) fn cold(self) -> Self {
        Self { is_cold: true, ..self }
    }

    pub(super) fn matches(&self, pattern: &str) -> bool {
        match pattern.strip_suffix('*') {
            Some(prefix) => self.name.starts_with(prefix),
            None => self.name == pattern || self.table == pattern,
        }
    }
}
