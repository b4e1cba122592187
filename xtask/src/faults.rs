//! `cargo xtask faults`: injects faults into real brokers and generates
//! docs/reference/fault-tests.md. The short set is a stage of `test`.

use std::ffi::OsStr;
use std::path::PathBuf;

use anyhow::Result;

use crate::binary::Build;
use crate::packages::{self, Tool};
use crate::peers;
use crate::process::{cargo, command, run};
use crate::workspace;

/// Fault injection and monitoring tools. The clients are in [`peers`].
pub(crate) const TOOLS: &[Tool] = &[
    Tool::debian("ip", "iproute2", "network namespaces"),
    Tool::debian("nsenter", "util-linux", "running programs in them"),
    Tool::debian("setpriv", "util-linux", "ending them with the harness"),
    Tool::debian("mount", "mount", "disks that fill up and fail"),
    Tool::debian("nft", "nftables", "cutting connections"),
    Tool::debian("mkfs.ext4", "e2fsprogs", "disks that fail"),
    Tool::debian("faketime", "faketime", "clocks that jump"),
    packages::JDK,
    packages::MAVEN,
    Tool::debian("python3", "python3", "the load by librdkafka"),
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
    /// Report file, such as docs/reference/fault-tests.md; defaults to standard output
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
    packages::ensure(TOOLS)?;
    let mut arguments =
        vec!["--set".to_owned(), args.set.clone(), "--seed".into(), args.seed.to_string()];
    for brokers in &args.brokers {
        arguments.extend(["--brokers".into(), brokers.to_string()]);
    }
    for scenario in &args.scenario {
        arguments.extend(["--scenario".into(), scenario.clone()]);
    }
    if let Some(out) = &args.out {
        arguments.extend(["--out".into(), workspace::root().join(out).display().to_string()]);
    }
    if let Some(older) = &args.older {
        arguments.extend(["--older".into(), std::path::absolute(older)?.display().to_string()]);
    }
    for (flag, is_set) in [("--control", args.control), ("--against-kafka", args.against_kafka)] {
        arguments.extend(is_set.then(|| flag.to_owned()));
    }
    run_harness(&arguments)
}

/// Builds the broker and the harness, and runs it with these arguments.
pub(crate) fn run_harness(arguments: &[impl AsRef<OsStr>]) -> Result<()> {
    let kafka = peers::kafka::install()?;
    let python = peers::python::install_librdkafka()?;
    let vltava = Build::Core.binary()?;
    run(cargo().args(["build", "--locked", "--bin=faults"]))?;
    let bin_dir = workspace::target_dir().join("debug");
    run(command(bin_dir.join("faults"))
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
