//! Command-line options.

use std::path::PathBuf;

use clap::{Parser, value_parser};

/// Minimum number of measured rounds in published results.
const MIN_ROUNDS: u32 = 5;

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
}

impl Options {
    pub(super) fn saves_results(&self) -> bool {
        !self.no_save && !self.without_peers && self.shrink == 1 && self.rounds >= MIN_ROUNDS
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
        assert!(!saves("--without-peers"));
    }
}
