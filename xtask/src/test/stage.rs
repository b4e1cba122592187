//! The stages of `cargo xtask test`: their requirements and their commands.

use std::fmt;

use anyhow::Result;
use clap::ValueEnum;
use test_install::conda;

use super::{api, lint};
use crate::binary::Build;
use crate::packages::{MICROMAMBA, Tool};
use crate::process::{cargo, command, run, suite};
use crate::{chart, connectors, faults, generated, kubernetes, peers};

/// A group of tests. Stages run in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub(super) enum Stage {
    /// Compile the tests and the binary
    Build,
    /// `cargo test`: the unit, property and integration tests of every crate
    Unit,
    /// Check that generated code, YAML and reference pages are current
    Generated,
    /// `vltava up` with the README, the quick starts, the examples, large input and crashes
    Laptop,
    /// Simulate clusters from fixed seeds, with and without planted bugs
    Simulation,
    /// Kill, partition and restart brokers and Streams workers under load
    Faults,
    /// Kafka's Java clients and tools, librdkafka, kcat and kafka-python
    Clients,
    /// Connect, Streams and the schema registry, with real databases and Kafka's own classes
    Connect,
    /// Connectors and the REST proxy against real servers, with faults
    Connectors,
    /// The web console in Chromium
    Console,
    /// Install the chart on kind and run the word count example
    Smoke,
    /// The operator's scenarios on kind
    Kubernetes,
    /// The scenarios on kind that restart a cluster repeatedly. Too slow for --affected
    Rollouts,
    /// rustfmt, Clippy on all targets, script checks and dependency licences
    Lint,
    /// Compare the public API of every product crate with the previous release
    Api,
}

/// The test that [`Stage::Smoke`] runs.
const SMOKE_TEST: &str = "pipeline::";
/// The tests that [`Stage::Rollouts`] runs.
const ROLLOUT_TESTS: [&str; 2] = ["scenarios::", "security::"];
/// The binary's integration tests that need optional features.
const FEATURE_TESTS: &[&str] = &["kafka_tools::", "kubectl::", "registry_runs"];
/// Most tests wait for timers and sockets, so one test per core would leave the CPU idle.
const MIN_TEST_THREADS: usize = 6;
/// The test of the `laptop` suite that needs Python. [`Stage::Clients`] runs it.
const PYTHON_TEST: &str = "dashboard";

impl Stage {
    /// Returns whether the stage needs only Rust and a C compiler.
    pub(super) fn is_basic(self) -> bool {
        self <= Self::Simulation
    }

    pub(super) fn uses_kind(self) -> bool {
        matches!(self, Self::Smoke | Self::Kubernetes | Self::Rollouts)
    }

    /// Returns whether the stage has no timeouts and does not hold Cargo's lock, so that it can
    /// use the CPU time that other stages leave.
    pub(super) fn can_run_in_background(self) -> bool {
        matches!(self, Self::Simulation | Self::Lint | Self::Api)
    }

    pub(super) fn tools(self) -> Vec<Tool> {
        match self {
            Self::Build
            | Self::Unit
            | Self::Generated
            | Self::Laptop
            | Self::Simulation
            | Self::Api => vec![],
            Self::Faults => {
                [faults::TOOLS, &[Tool::debian("kcat", "kcat", "reading results")]].concat()
            }
            Self::Clients => peers::TOOLS.to_vec(),
            Self::Connect | Self::Connectors => connectors::TOOLS.to_vec(),
            Self::Smoke | Self::Kubernetes | Self::Rollouts => kubernetes::tools(),
            Self::Console => {
                [peers::TOOLS, &[Tool::debian("chromium", "chromium", "browser tests"), MICROMAMBA]]
                    .concat()
            }
            Self::Lint => lint::TOOLS.to_vec(),
        }
    }

    pub(super) fn run(self, kind: &mut kubernetes::Session) -> Result<()> {
        match self {
            Self::Build => {
                run(cargo().args(["test", "--locked", "--no-run"]))?;
                run(cargo().args([
                    "test",
                    "--locked",
                    "--no-run",
                    "--test=simulation",
                    "--features=sim/hooks",
                ]))?;
                Build::Test.binary().map(drop)
            }
            Self::Unit => {
                let threads = std::thread::available_parallelism()?.get().max(MIN_TEST_THREADS);
                let test = |selection: &[&str]| {
                    run(cargo()
                        .args(["test", "--locked", "--no-fail-fast", "--quiet"])
                        .args(selection)
                        .env("RUST_TEST_THREADS", threads.to_string()))
                };
                let full = "--features=vltava/full";
                test(&[])
                    .and(test(&[full, "--bin=vltava"]))
                    .and(test(&[&[full, "--test=it", "--"], FEATURE_TESTS].concat()))
            }
            Self::Generated => generated::check(),
            Self::Laptop => run(e2e("laptop")?.args(["--skip", PYTHON_TEST])),
            Self::Simulation => run(&mut suite("simulation", &["sim/hooks"])),
            Self::Faults => {
                // The control run loses records on purpose, which proves that the checker works.
                faults::run_harness(&["--brokers=1", "--control", "--scenario=control-truncated"])?;
                faults::run_harness(&["--brokers=3", "--set=short"])?;
                run(&mut e2e("crashes")?)
            }
            Self::Clients => {
                run(e2e("laptop")?.arg(PYTHON_TEST))?;
                run(e2e("clients")?
                    .env("KAFKA_CLASSPATH", peers::kafka::install()?.classpath())
                    .env("KAFKA_PYTHON", peers::python::install()?)
                    .env("LIBRDKAFKA_PYTHON", peers::python::install_librdkafka()?))
            }
            Self::Connect => {
                let classpath = peers::kafka::install()?.classpath();
                let compared = run(suite("peers", &[])
                    .env("KAFKA_CLASSPATH", &classpath)
                    .env("LIBRDKAFKA_PYTHON", peers::python::install_serializers()?));
                compared.and(run(e2e("connect")?.env("KAFKA_CLASSPATH", classpath)))
            }
            Self::Connectors => connectors::run_quick(),
            Self::Console => {
                let path =
                    format!("{}:{}", conda("nodejs", "22")?.display(), std::env::var("PATH")?);
                run(command("e2e/console/run.sh")
                    .env("PATH", path)
                    .env("KAFKA_CLASSPATH", peers::kafka::install()?.classpath())
                    .env("VLTAVA", Build::Test.binary()?))
            }
            // Helm is installed by now, so the chart check also renders it.
            Self::Smoke => chart::run(true).and_then(|()| kind.test(&[SMOKE_TEST])),
            Self::Kubernetes => {
                let others = [SMOKE_TEST].into_iter().chain(ROLLOUT_TESTS);
                kind.test(&others.flat_map(|test| ["--skip", test]).collect::<Vec<_>>())
            }
            Self::Rollouts => kind.test(&ROLLOUT_TESTS),
            Self::Lint => lint::run(),
            Self::Api => api::check(),
        }
    }
}

impl fmt::Display for Stage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&format!("{self:?}").to_lowercase())
    }
}

/// Returns the command for a suite of the `e2e` crate. Its tests run serially because each starts
/// several servers.
fn e2e(name: &str) -> Result<std::process::Command> {
    let mut command = suite(name, &[]);
    command.args(["--test-threads=1", "--nocapture"]).env("VLTAVA", Build::Test.binary()?);
    Ok(command)
}
