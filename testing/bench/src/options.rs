//! The command line.

use std::path::PathBuf;

use clap::{Parser, ValueEnum};

use crate::streams;

/// Compares `vltava broker` with Apache Kafka, row by row.
#[derive(Debug, Parser)]
pub(crate) struct Options {
    /// Folder with the jars of Apache Kafka (kafka_2.13 and kafka-tools with all they need).
    #[arg(long)]
    pub(crate) kafka_lib: PathBuf,
    /// Folder with the jars of Debezium's JDBC sink, for the part `jdbc`.
    #[arg(long, required_unless_present = "part")]
    pub(crate) debezium_lib: Option<PathBuf>,
    /// Folder with the jars of Debezium's PostgreSQL source and of MirrorMaker's connectors, for the part `connectors`.
    #[arg(long, required_unless_present = "part")]
    pub(crate) connectors_lib: Option<PathBuf>,
    /// The `vltava` binary, built with `--release`.
    #[arg(long)]
    pub(crate) vltava: PathBuf,
    /// Counted runs of each row and subject; 3 when absent, and 1 of the parts `connectors` and `streams`.
    #[arg(long)]
    pub(crate) runs: Option<usize>,
    /// Only these parts; all when absent.
    #[arg(long, value_delimiter = ',')]
    pub(crate) part: Vec<Part>,
    /// Only rows whose name contains this; of the part `streams`, any of several separated by commas.
    #[arg(long)]
    pub(crate) row: Option<String>,
    /// Divides the number of records of every row (for trying the harness itself).
    #[arg(long, default_value_t = 1)]
    pub(crate) shrink: u64,
    /// MB of records that are compacted; 10000 are 10 million keys.
    #[arg(long, default_value_t = 200)]
    pub(crate) compact_mb: u64,
    /// Fills the memory with pages of a file first, as on a machine that has run for long.
    #[arg(long)]
    pub(crate) full_memory: bool,
    /// The page in which the measured sections are replaced; standard output when absent.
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

    /// Those that say how much is measured, as they are given to `cargo xtask bench`.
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
    /// What TLS, SCRAM and ACLs cost.
    Secure,
    /// Idle connections, a storm of new ones, and unfinished requests.
    Connections,
    /// Bytes that growing and shrinking copies.
    Move,
    /// A Connect worker that copies a file into a topic, and back.
    Connect,
    /// A Connect worker that copies a table into a topic, and back.
    Jdbc,
    /// Change data capture, the OpenSearch and S3 sinks, the replicator and the REST proxy.
    Connectors,
    /// A Streams worker beside Kafka Streams.
    Streams,
}
