//! `cargo xtask faults`: injects faults into real brokers and generates
//! docs/concepts/failure-modes.md. The short set is a stage of `test`.

use std::ffi::OsStr;
use std::path::PathBuf;

use anyhow::Result;

use crate::binary::Build;
use crate::packages::{self, Need};
use crate::peers;
use crate::process::{cargo, command, run};
use crate::workspace;

/// Fault injection and monitoring tools. The clients are in [`peers`].
pub(crate) const NEEDS: &[Need] = &[
    Need::debian("ip", "iproute2", "network namespaces"),
    Need::debian("nsenter", "util-linux", "running programs in them"),
    Need::debian("setpriv", "util-linux", "ending them with the harness"),
    Need::debian("mount", "mount", "disks that fill up and fail"),
    Need::debian("nft", "nftables", "cutting connections"),
    Need::debian("mkfs.ext4", "e2fsprogs", "disks that fail"),
    Need::debian("faketime", "faketime", "clocks that jump"),
    Need::debian("java", "default-jre-headless", "the Java load"),
    Need::debian("javac", "default-jdk-headless", "compiling the Java load"),
    Need::debian("mvn", "maven", "fetching Kafka's own clients"),
    Need::debian("python3", "python3", "the load by librdkafka"),
];

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Scenario to run (repeatable); defaults to all scenarios in the set
    #[arg(long, value_name = "NAME")]
    scenario: Vec<String>,
    /// Which scenarios: short or long
    #[arg(long, default_value = "long")]
    set: String,
    /// Number of brokers: 1, 3 or 5 (repeatable)
    #[arg(long, value_name = "N", default_value = "3")]
    brokers: Vec<usize>,
    /// Random seed for choosing fault targets
    #[arg(long, value_name = "N", default_value_t = 1)]
    seed: u64,
    /// Report file, such as docs/concepts/failure-modes.md; defaults to standard output
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// The `vltava` binary of an earlier release; upgrade scenarios are skipped without it
    #[arg(long, value_name = "BINARY")]
    older: Option<PathBuf>,
    /// Run a deliberately broken setup, which the checker must detect
    #[arg(long)]
    control: bool,
    /// Run against Apache Kafka instead, to validate the harness
    #[arg(long)]
    against_kafka: bool,
    /// List all scenarios and exit
    #[arg(long)]
    list: bool,
}

pub(crate) fn run_faults(args: &Args) -> Result<()> {
    if args.list {
        return run(cargo().args(["run", "--locked", "--quiet", "--package", "faults", "list"]));
    }
    packages::ensure(NEEDS)?;
    let mut more =
        vec!["--set".to_owned(), args.set.clone(), "--seed".into(), args.seed.to_string()];
    for brokers in &args.brokers {
        more.extend(["--brokers".into(), brokers.to_string()]);
    }
    for scenario in &args.scenario {
        more.extend(["--scenario".into(), scenario.clone()]);
    }
    if let Some(out) = &args.out {
        more.extend(["--out".into(), workspace::root().join(out).display().to_string()]);
    }
    if let Some(older) = &args.older {
        more.extend(["--older".into(), std::path::absolute(older)?.display().to_string()]);
    }
    for (flag, given) in [("--control", args.control), ("--against-kafka", args.against_kafka)] {
        more.extend(given.then(|| flag.to_owned()));
    }
    harness(&more)
}

/// Builds the broker and the harness, and runs it with these arguments.
pub(crate) fn harness(arguments: &[impl AsRef<OsStr>]) -> Result<()> {
    let kafka = peers::kafka::install()?;
    let python = peers::python::install_librdkafka()?;
    let vltava = Build::Test.binary()?;
    run(cargo().args(["build", "--locked", "--bin=faults"]).args(Build::Test.arguments()))?;
    let built = workspace::target_dir().join("debug");
    run(command(built.join("faults"))
        .arg("run")
        .arg("--vltava")
        .arg(vltava)
        .args(["--kafka-classpath", &kafka.classpath()])
        .arg("--python")
        .arg(python)
        .arg("--work")
        .arg(workspace::target_dir().join("faults"))
        .args(arguments)
        .env("RUST_LIB_BACKTRACE", "0"))
}
