//! Command-line options.

use std::path::PathBuf;

use clap::{Parser, value_parser};

use super::Contender;

/// Minimum number of measured rounds in published results.
const MIN_ROUNDS: u32 = 5;
/// With more input, the timestamps of the last records would be in the future.
const MAX_MULTIPLY: i64 = 100;

/// Benchmarks Vltava against its peers and updates docs/performance.md.
#[derive(Debug, Clone, Parser)]
pub(crate) struct Options {
    /// Workloads or tables to run; a trailing `*` matches any suffix [default: all]
    pub(super) names: Vec<String>,
    /// List the selected workloads with their tables, and exit
    #[arg(long)]
    pub(super) list: bool,
    /// Regenerate the tables and the chart from the saved results, and exit
    #[arg(long, conflicts_with = "names")]
    pub(super) render: bool,
    /// Measured rounds per contender; results of fewer than 5 are not saved
    #[arg(long, default_value_t = MIN_ROUNDS, value_parser = value_parser!(u32).range(1..))]
    pub(super) rounds: u32,
    /// Longest warm-up per contender
    #[arg(long, value_name = "SECONDS", default_value_t = 300)]
    pub(super) warm_up_limit: u64,
    /// Divide the size of each round, to test a workload; results are not saved
    #[arg(long, default_value_t = 1, value_parser = value_parser!(u64).range(1..))]
    pub(super) shrink: u64,
    /// Multiply the input of the Streams throughput workloads
    #[arg(long, value_name = "FACTOR", default_value_t = 1)]
    #[arg(value_parser = value_parser!(u32).range(1..=MAX_MULTIPLY))]
    pub(crate) multiply: u32,
    /// Run only the system with this name in the tables; can be repeated; results are not saved
    #[arg(long, value_name = "SYSTEM")]
    pub(super) only: Vec<String>,
    /// Skip the other products, to profile Vltava; results are not saved
    #[arg(long)]
    pub(crate) without_peers: bool,
    /// Skip "Vltava (flush off)" in the broker workloads
    #[arg(long)]
    pub(crate) without_flush_off: bool,
    /// Print the results without saving them
    #[arg(long)]
    no_save: bool,
    /// Directory that contains performance.md
    #[arg(long, default_value = "docs")]
    pub(super) docs: PathBuf,
    /// An optimised `vltava` binary [default: next to this program]
    #[arg(long, env = "BENCH_VLTAVA")]
    pub(super) vltava: Option<PathBuf>,
    /// Another `vltava` binary, such as a release, to compare with in the table `broker`
    #[arg(long, value_name = "PATH")]
    pub(crate) baseline: Option<PathBuf>,
    /// Directory with Apache Kafka's jars
    #[arg(long, env = "BENCH_KAFKA_LIB")]
    pub(super) kafka_lib: Option<PathBuf>,
    /// Directory with the jars of Kafka Connect, if they differ from those of --kafka-lib.
    #[arg(long, env = "BENCH_CONNECT_LIB")]
    pub(crate) connect_lib: Option<PathBuf>,
    /// Directory with the jars of the peer connectors
    #[arg(long, env = "BENCH_CONNECTORS_LIB")]
    pub(crate) connectors_lib: Option<PathBuf>,
    /// Directory with the jars of Flink and its Kafka connector
    #[arg(long, value_name = "DIRECTORY", env = "BENCH_FLINK_LIB")]
    pub(super) flink_lib: Option<PathBuf>,
}

impl Options {
    pub(super) fn saves_results(&self) -> bool {
        let has_all_systems = !self.without_peers && self.only.is_empty();
        let has_default_size = self.shrink == 1 && self.multiply == 1;
        !self.no_save && has_all_systems && has_default_size && self.rounds >= MIN_ROUNDS
    }

    pub(super) fn includes(&self, contender: &Contender<'_>) -> bool {
        let is_named = self.only.iter().any(|name| name == contender.name());
        (is_named || self.only.is_empty()) && !(self.without_peers && contender.is_peer())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn saves_only_full_runs() {
        let saves = |argument| Options::parse_from(["bench", argument]).saves_results();
        assert!(saves("produce") && saves("--rounds=7"));
        assert!(saves("--without-flush-off") && saves("--baseline=vltava"));
        assert!(!saves("--rounds=4") && !saves("--shrink=2") && !saves("--no-save"));
        assert!(!saves("--without-peers") && !saves("--only=Vltava"));
        assert!(!saves("--multiply=10"));
    }
}
