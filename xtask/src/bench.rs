//! `cargo xtask bench`: figures beside Apache Kafka in the same run. A command of its own, never
//! part of `test`: figures are read, not asserted.

use std::path::PathBuf;

use anyhow::{Result, bail};

use crate::binary::Build;
use crate::packages::{self, Need};
use crate::peers;
use crate::process::{cargo, command, run};
use crate::workspace;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Counted runs of each row and broker [default: 3, and 1 of connectors and streams]
    #[arg(long)]
    runs: Option<usize>,
    /// Only these parts: single, three, compact, latency, many, failover, secure, connections,
    /// move, connect, jdbc, connectors, streams
    #[arg(long, value_delimiter = ',')]
    part: Vec<String>,
    /// Only rows whose name contains this; of streams, any of several separated by commas
    #[arg(long)]
    row: Option<String>,
    /// Divide the number of records of every row (to try the harness itself)
    #[arg(long, default_value_t = 1)]
    shrink: u64,
    /// MB of records that are compacted; 10000 are 10 million keys
    #[arg(long, default_value_t = 200)]
    compact_mb: u64,
    /// Fill the memory first, as on a machine that has run for long; else it is taken as it is
    #[arg(long)]
    full_memory: bool,
    /// A sentence about the image's size for the report, such as "21 MB (distroless base and
    /// binary)"
    #[arg(long)]
    image_size: Option<String>,
    /// The page in which the measured sections are replaced
    #[arg(long, default_value = "docs/performance.md")]
    out: PathBuf,
    /// Streams: only this guarantee: at-least-once or exactly-once
    #[arg(long)]
    guarantee: Option<String>,
    /// Streams: only these systems: kafka, rust, declared. Without kafka the tables go to standard
    /// output
    #[arg(long)]
    system: Option<String>,
    /// Streams: records that are generated for each row, in place of the row's own number
    #[arg(long)]
    records: Option<u64>,
    /// Streams: MB of state that are restored [default: 5000]
    #[arg(long)]
    restore_mb: Option<u64>,
    /// Streams: a command that runs our worker, such as "perf record -g -o /tmp/{app}.data --"; the
    /// tables go to standard output
    #[arg(long)]
    wrap: Option<String>,
}

impl Args {
    fn has(&self, part: &str) -> bool {
        self.part.is_empty() || self.part.iter().any(|chosen| chosen == part)
    }

    /// Those that are passed on as they are, if they are given.
    fn optional(&self) -> impl Iterator<Item = String> {
        let all = [
            ("runs", self.runs.map(|runs| runs.to_string())),
            ("row", self.row.clone()),
            ("image-size", self.image_size.clone()),
            ("guarantee", self.guarantee.clone()),
            ("system", self.system.clone()),
            ("records", self.records.map(|records| records.to_string())),
            ("restore-mb", self.restore_mb.map(|megabytes| megabytes.to_string())),
            ("wrap", self.wrap.clone()),
        ];
        all.into_iter().filter_map(|(name, value)| Some(format!("--{name}={}", value?)))
    }
}

/// With `vltava` among the packages, the libraries have the features with which they are built
/// already.
fn build(args: &Args) -> Result<()> {
    let mut build = cargo();
    build.args(["build", "--locked", "--release", "--package", "bench", "--package", "vltava"]);
    build.args(["--features", "vltava/full", "--bin", "bench", "--bin", "floor"]);
    if args.has("connectors") {
        build.args(["--bin", "plain-loop"]);
    }
    if args.has("streams") {
        build.args(["--bin", "streams-worker"]);
    }
    run(&mut build)
}

pub(crate) fn run_bench(args: &Args) -> Result<()> {
    let kafka = peers::kafka::install()?;
    let vltava = Build::Release.binary()?;
    build(args)?;
    if args.runs == Some(0) {
        bail!("--runs 0 measures nothing");
    }
    let mut bench = command(workspace::target_dir().join("release/bench"));
    bench
        .arg("--kafka-lib")
        .arg(kafka.jars())
        .arg("--vltava")
        .arg(vltava)
        .args(["--shrink", &args.shrink.to_string()])
        .args(["--compact-mb", &args.compact_mb.to_string()])
        .arg("--out")
        .arg(workspace::root().join(&args.out));
    if !args.part.is_empty() {
        bench.args(["--part", &args.part.join(",")]);
    }
    if args.has("jdbc") {
        packages::ensure(&[Need::debian("pg_ctlcluster", "postgresql", "the part `jdbc`")])?;
        bench.arg("--debezium-lib").arg(peers::debezium::install()?);
    }
    if args.has("connectors") {
        const WHY: &str = "the part `connectors`";
        packages::ensure(&[
            Need::debian("pg_ctlcluster", "postgresql", WHY),
            Need::debian("curl", "curl", WHY),
            Need::elsewhere("micromamba", WHY),
        ])?;
        bench.arg("--connectors-lib").arg(peers::sources::install()?);
    }
    if args.full_memory {
        bench.arg("--full-memory");
    }
    run(bench.args(args.optional()))
}
