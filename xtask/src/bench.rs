//! `cargo xtask bench`: builds and installs what the benchmarks in `testing/bench` need, and runs
//! them.

use anyhow::Result;

use crate::binary::Build;
use crate::packages::{self, Tool};
use crate::process::{cargo, command, output, run};
use crate::{peers, workspace};

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Workload names and options for the harness; `-- --help` describes them
    #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
    arguments: Vec<String>,
}

pub(crate) fn run_bench(Args { arguments }: &Args) -> Result<()> {
    // Includes the `vltava` package, so that both builds share their libraries.
    run(cargo()
        .args(["build", "--locked", "--package=bench", "--features=vltava/full"])
        .args(["--bin=bench", "--bin=floor", "--bin=streams-worker"])
        .args(Build::Release.arguments()))?;
    let program = workspace::target_dir().join("release/bench");
    let mut bench = command(&program);
    bench.args(arguments);
    if arguments.iter().any(|flag| matches!(&**flag, "-h" | "--help" | "--list" | "--render")) {
        return run(&mut bench);
    }

    let selected = output(command(&program).arg("--list").args(arguments))?;
    bench.env("BENCH_VLTAVA", Build::Release.binary()?);
    bench.env("BENCH_KAFKA_LIB", peers::kafka::install()?.jars());
    if selected.lines().any(|line| line.starts_with("archive")) {
        const PURPOSE: &str = "the archive's store";
        packages::ensure(&[
            Tool::debian("curl", "curl", PURPOSE),
            Tool::manual("micromamba", PURPOSE),
        ])?;
    }
    if selected.lines().any(|line| line.starts_with("connect")) {
        const PURPOSE: &str = "the Connect benchmarks";
        packages::ensure(&[
            Tool::debian("pg_ctlcluster", "postgresql", PURPOSE),
            Tool::debian("curl", "curl", PURPOSE),
            Tool::manual("micromamba", PURPOSE),
        ])?;
        bench.env("BENCH_CONNECT_LIB", peers::kafka::install_connect()?.jars());
        bench.env("BENCH_CONNECTORS_LIB", peers::connectors::install()?);
    }
    if selected.lines().any(|line| line.starts_with("streams")) {
        bench.env("BENCH_FLINK_LIB", peers::flink_sql::install()?);
    }
    run(&mut bench)
}
