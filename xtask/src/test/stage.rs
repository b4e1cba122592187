//! The stages of `cargo xtask test`: their requirements and their commands.

use std::fmt;

use anyhow::Result;
use clap::ValueEnum;
use test_install::conda;

use super::{api, lint, unit};
use crate::binary::Build;
use crate::packages::{MICROMAMBA, Tool};
use crate::process::{command, run, suite};
use crate::{chart, cluster, connectors, faults, generated, harness, kubernetes, peers};

/// A group of tests. Stages run in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub(super) enum Stage {
    /// Compile the default binary and its tests
    Build,
    /// The unit, property and integration tests of the default binary's crates
    Unit,
    /// `vltava up` with the README, the quick starts, the examples, large input and crashes
    Laptop,
    /// Compile the binary with the operator and the other components, except the connectors
    Components,
    /// Check that generated code, YAML and reference pages are current
    Generated,
    /// The tests of the optional components, and of the binary with all features
    Features,
    /// Kill, partition and restart brokers and Streams workers under load
    Faults,
    /// Kafka's Java clients and tools, librdkafka, and clients for Python, Go and Node.js
    Clients,
    /// Connect, Streams, SQL and the schema registry, with real databases, their clients and Kafka's
    /// own classes
    Connect,
    /// Connectors and the REST proxy against real servers, with faults
    Connectors,
    /// The web console in Chromium
    Console,
    /// Install the chart on kind and run the word count example
    Smoke,
    /// The operator's scenarios on kind
    Kubernetes,
    /// Recover a pipeline and a deleted topic from the archive, on kind
    Archive,
    /// Secure a cluster and replace its credentials under load, on kind
    Security,
    /// The other scenarios on kind that restart a cluster repeatedly
    Rollouts,
    /// Simulate clusters from fixed seeds
    Simulation,
    /// Check that the simulations detect planted bugs
    Mutations,
    /// rustfmt, Clippy on all targets, script checks and dependency licences
    Lint,
    /// Compare the public API of every product crate with the previous release
    Api,
}

/// The test that [`Stage::Smoke`] runs.
const SMOKE_TEST: &str = "pipeline::";
/// The test that [`Stage::Archive`] runs.
const ARCHIVE_TEST: &str = "archive::";
/// The test that [`Stage::Security`] runs.
const SECURITY_TEST: &str = "security::";
/// The tests that [`Stage::Rollouts`] runs.
const ROLLOUT_TESTS: [&str; 2] = ["java::", "scenarios::"];
/// The tests of the `simulation` suite that [`Stage::Mutations`] runs.
const MUTATION_TESTS: &str = "detects_planted";
/// The test of the `laptop` suite that needs Python. [`Stage::Clients`] runs it.
const PYTHON_TEST: &str = "dashboard";
/// The tests of the `laptop` suite that need optional components. [`Stage::Features`] runs them.
const FEATURE_TESTS: [&str; 2] = ["embedded_tests", "sql::"];
/// Optimises the crates in which the simulation spends its time.
const SIMULATION_PROFILE: &str = "--config=testing/sim/profile.toml";

impl Stage {
    /// Returns whether the README's command runs the stage. It then needs only Rust and a C compiler.
    pub(super) fn is_basic(self) -> bool {
        self <= Self::Laptop
    }

    /// Returns whether CI runs the stage only if it is affected and there is time for it.
    pub(super) fn is_optional(self) -> bool {
        let always_runs = matches!(
            self,
            Self::Components
                | Self::Generated
                | Self::Smoke
                | Self::Simulation
                | Self::Lint
                | Self::Api
        );
        !self.is_basic() && !always_runs
    }

    /// Returns whether the stage only compiles what later stages run.
    pub(super) fn is_build(self) -> bool {
        matches!(self, Self::Build | Self::Components)
    }

    pub(super) fn uses_kind(self) -> bool {
        matches!(
            self,
            Self::Smoke | Self::Kubernetes | Self::Archive | Self::Security | Self::Rollouts
        )
    }

    /// Returns whether the stage has no timeouts, so that it can use the CPU time that other stages
    /// leave.
    pub(super) fn can_run_in_background(self) -> bool {
        matches!(self, Self::Simulation | Self::Mutations | Self::Lint | Self::Api)
    }

    pub(super) fn tools(self) -> Vec<Tool> {
        match self {
            Self::Build
            | Self::Unit
            | Self::Components
            | Self::Generated
            | Self::Laptop
            | Self::Simulation
            | Self::Mutations
            | Self::Features
            | Self::Api => vec![],
            Self::Faults => {
                [faults::TOOLS, &[Tool::debian("kcat", "kcat", "reading results")]].concat()
            }
            Self::Clients => [peers::TOOLS, &[peers::go::TOOL, MICROMAMBA]].concat(),
            Self::Connect => [connectors::TOOLS, &[peers::go::TOOL]].concat(),
            Self::Connectors => connectors::TOOLS.to_vec(),
            Self::Smoke => cluster::tools(),
            Self::Kubernetes | Self::Archive | Self::Security | Self::Rollouts => {
                kubernetes::tools()
            }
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
                harness::compile(&unit::basic_selection()?)?;
                e2e("laptop", Build::Basic).map(drop)
            }
            Self::Unit => unit::run_basic(),
            Self::Laptop => {
                let skipped = FEATURE_TESTS.into_iter().chain([PYTHON_TEST]);
                run(e2e("laptop", Build::Basic)?.args(skipped.flat_map(|test| ["--skip", test])))
            }
            // Afterwards, the stages that always run need not wait for a background compilation.
            Self::Components => e2e("kubernetes", Build::Core).map(drop),
            Self::Generated => generated::check(),
            Self::Features => {
                unit::run_features().and(run(e2e("laptop", Build::Test)?.args(FEATURE_TESTS)))
            }
            Self::Faults => {
                // The control run loses records on purpose, which proves that the checker works.
                faults::run_harness(&["--brokers=1", "--control", "--scenario=control-truncated"])?;
                faults::run_harness(&["--brokers=3", "--set=short"])?;
                run(e2e("crashes", Build::Core)?
                    .env("KAFKA_CLASSPATH", peers::kafka::install()?.classpath()))
            }
            Self::Clients => {
                run(e2e("laptop", Build::Test)?.arg(PYTHON_TEST))?;
                run(e2e("clients", Build::Test)?
                    .env("KAFKA_CLASSPATH", peers::kafka::install()?.classpath())
                    .env("CONNECT_CLASSPATH", peers::kafka::install_connect()?.classpath())
                    .env("GO_CLIENTS", peers::go::install()?)
                    .env("KAFKAJS_NODE", peers::node::install_kafkajs()?)
                    .env("KAFKA_PYTHON", peers::python::install()?)
                    .env("LIBRDKAFKA_PYTHON", peers::python::install_librdkafka()?))
            }
            Self::Connect => {
                let classpath = peers::kafka::install_connect()?.classpath();
                let compared = run(suite("peers", &[])
                    .env("KAFKA_CLASSPATH", peers::kafka::install()?.classpath())
                    .env("CONNECT_CLASSPATH", &classpath)
                    .env("LIBRDKAFKA_PYTHON", peers::python::install_serializers()?));
                compared.and(run(e2e("connect", Build::Test)?.env("CONNECT_CLASSPATH", classpath)))
            }
            Self::Connectors => connectors::run_quick(),
            Self::Console => run(command("e2e/console/run.sh")
                .env("PATH", peers::node::search_path()?)
                .env("NGINX_BINARY", conda("nginx", "1.31.1")?.join("nginx"))
                .env("OAUTH2_PROXY", conda("oauth2-proxy", "7.15.1")?.join("oauth2-proxy"))
                .env("CONNECT_CLASSPATH", peers::kafka::install_connect()?.classpath())
                .env("VLTAVA", Build::Test.binary()?)),
            // Helm is installed by now, so the chart check also renders it.
            Self::Smoke => chart::run(true).and_then(|()| kind.test(&[SMOKE_TEST])),
            Self::Kubernetes => {
                let others =
                    [SMOKE_TEST, ARCHIVE_TEST, SECURITY_TEST].into_iter().chain(ROLLOUT_TESTS);
                kind.test(&others.flat_map(|test| ["--skip", test]).collect::<Vec<_>>())
            }
            Self::Archive => kind.test(&[ARCHIVE_TEST]),
            Self::Security => kind.test(&[SECURITY_TEST]),
            Self::Rollouts => kind.test(&ROLLOUT_TESTS),
            Self::Simulation => run(simulation().args(["--skip", MUTATION_TESTS])),
            Self::Mutations => run(simulation().arg(MUTATION_TESTS)),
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

fn simulation() -> std::process::Command {
    suite("simulation", &["--features=sim/hooks", SIMULATION_PROFILE])
}

/// Returns the command for a suite of the `e2e` crate that tests this build of the binary.
fn e2e(suite: &str, build: Build) -> Result<std::process::Command> {
    let mut command = harness::e2e(suite, &[])?;
    command.env("VLTAVA", build.binary()?);
    Ok(command)
}
