use std::path::PathBuf;

use clap::{Parser, ValueEnum};

use crate::streams;

/// Compares `vltava broker` with Apache Kafka, row by row.
#[derive(Debug, Parser)]
pub(crate) struct Options {
    /// Directory with Apache Kafka's jars (kafka_2.13, kafka-tools and their dependencies).
    #[arg(long)]
    pub(crate) kafka_lib: PathBuf,
    /// Directory with the jars of Debezium's JDBC sink, for the `jdbc` part.
    #[arg(long, required_unless_present = "part")]
    pub(crate) debezium_lib: Option<PathBuf>,
    /// Directory with the jars of Debezium's PostgreSQL source and MirrorMaker, for the
    /// `connectors` part.
    #[arg(long, required_unless_present = "part")]
    pub(crate) connectors_lib: Option<PathBuf>,
    /// The `vltava` binary, built with `--release`.
    #[arg(long)]
    pub(crate) vltava: PathBuf,
    /// Measured runs per row and subject. Defaults to 3, or 1 for `connectors` and `streams`.
    #[arg(long)]
    pub(crate) runs: Option<usize>,
    /// Parts to run. Defaults to all.
    #[arg(long, value_delimiter = ',')]
    pub(crate) part: Vec<Part>,
    /// Runs only rows whose name contains this text. The `streams` part accepts a comma-separated
    /// list.
    #[arg(long)]
    pub(crate) row: Option<String>,
    /// Divides the number of records of every row (for trying the harness itself).
    #[arg(long, default_value_t = 1)]
    pub(crate) shrink: u64,
    /// MB of records that are compacted; 10000 are 10 million keys.
    #[arg(long, default_value_t = 200)]
    pub(crate) compact_mb: u64,
    /// Fills the page cache first, as on a long-running machine.
    #[arg(long)]
    pub(crate) full_memory: bool,
    /// Markdown file to update with the results. Defaults to standard output.
    #[arg(long)]
    pub(crate) out: Option<PathBuf>,
    /// A sentence about the image size, measured elsewhere, to be quoted in the report.
    #[arg(long)]
    pub(crate) image_size: Option<String>,
    #[command(flatten)]
    pub(crate) streams: streams::Options,
}

impl Options {
    pub(crate) fn runs(&self, part: Part) -> usize {
        self.runs.unwrap_or(if matches!(part, Part::Connectors | Part::Streams) { 1 } else { 3 })
    }

    /// Formats the workload size options as arguments of `cargo xtask bench`.
    pub(crate) fn as_typed(&self, part: Part) -> String {
        let shrink = (self.shrink > 1).then(|| format!("--shrink {}", self.shrink));
        let row = self.row.as_ref().map(|row| format!("--row '{row}'"));
        let memory = self.full_memory.then(|| "--full-memory".to_owned());
        let all = [Some(format!("--runs {}", self.runs(part))), shrink, row, memory];
        all.into_iter().flatten().collect::<Vec<_>>().join(" ")
    }
}

/// A part of the report.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Part {
    /// The rows against one broker.
    Single,
    /// The rows against three brokers.
    Three,
    /// Compaction of a topic.
    Compact,
    /// Latency at half of the saturation rate, three brokers.
    Latency,
    /// 1,000 and 10,000 partitions.
    Many,
    /// A killed leader of 1,000 partitions.
    Failover,
    /// Overhead of TLS, SCRAM and ACLs.
    Secure,
    /// Idle connections, a storm of new ones, and unfinished requests.
    Connections,
    /// Bytes moved by scaling up and down.
    Move,
    /// A Connect worker that copies a file into a topic, and back.
    Connect,
    /// A Connect worker that copies a table into a topic, and back.
    Jdbc,
    /// Change data capture, the OpenSearch and S3 sinks, the replicator and the REST proxy.
    Connectors,
    /// A Streams worker compared with Kafka Streams.
    Streams,
}
