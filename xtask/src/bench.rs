//! `cargo xtask bench`: benchmarks Vltava and Apache Kafka in the same run. It is not part of
//! `test` because the results are not asserted.

use std::path::PathBuf;

use anyhow::{Result, bail};

use crate::binary::Build;
use crate::packages::{self, Need};
use crate::peers;
use crate::process::{cargo, command, run};
use crate::workspace;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Measured runs per row and broker [default: 3, or 1 for connectors and streams]
    #[arg(long)]
    runs: Option<usize>,
    /// Only these parts: single, three, compact, latency, many, failover, secure, connections,
    /// move, connect, jdbc, connectors, streams
    #[arg(long, value_delimiter = ',')]
    part: Vec<String>,
    /// Only rows whose name contains this string; streams accepts a comma-separated list
    #[arg(long)]
    row: Option<String>,
    /// Divide each row's record count by this factor (to test the harness)
    #[arg(long, default_value_t = 1)]
    shrink: u64,
    /// MB of records to compact; 10000 MB is 10 million keys
    #[arg(long, default_value_t = 200)]
    compact_mb: u64,
    /// Fill memory first, to simulate a long-running machine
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
    /// Streams: number of records to generate per row, overriding the row's default
    #[arg(long)]
    records: Option<u64>,
    /// Streams: MB of state to restore [default: 5000]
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

    /// Returns the optional arguments that are forwarded unchanged.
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

/// Includes the `vltava` package so that features match the libraries already built.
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
