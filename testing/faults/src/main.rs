//! Real broker processes under faults, with a checker.
//!
//! | file | contents |
//! |---|---|
//! | `command` | broker command lines |
//! | `network`, `disk`, `broker`, `cluster` | cluster components and fault injection |
//! | `query` | leader, coordinator and controller lookups |
//! | `load`, `drivers/`, `driver` | clients under test: librdkafka, Java, and the crate `client` |
//! | `copies` | the transactional workload |
//! | `segments` | segment files, and the comparison of replicas |
//! | `scenario` | scenarios, one file per family |
//! | `run` | one scenario from an empty cluster to its verdict |
//! | `history`, `check` | client history and consistency checks |
//! | `report` | `docs/reference/fault-tests.md` |
//!
//! This crate must not depend on the broker's code, only on the client under test. It observes the
//! cluster over the network, as a user does, and reads only files in Kafka's formats.
#![allow(clippy::print_stdout)] // a command line tool

mod broker;
mod check;
mod cluster;
mod command;
mod copies;
mod disk;
mod driver;
mod history;
mod load;
mod network;
mod query;
mod report;
mod run;
mod scenario;
mod segments;
mod tool;

use std::path::{Path, PathBuf};
use std::time::Instant;

use anyhow::{Context, Result, bail, ensure};
use clap::{Args, Parser, Subcommand, ValueEnum};

use crate::command::Subject;
use crate::load::Drivers;
use crate::report::Row;
use crate::run::{Run, Setup};
use crate::scenario::Scenario;

#[derive(Debug, Parser)]
#[command(about = "Hurts real broker processes under load, and judges what their clients saw")]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run scenarios
    Run(Options),
    /// List all scenarios
    List,
    /// Query a broker (used internally, inside a network namespace)
    #[command(hide = true)]
    Query {
        address: String,
        #[command(subcommand)]
        query: query::Query,
    },
    /// Run a workload client (used internally)
    #[command(hide = true)]
    Drive { part: driver::Role, name: String, bootstrap: String },
}

#[derive(Debug, Args)]
struct Options {
    /// The `vltava` binary
    #[arg(long)]
    vltava: PathBuf,
    /// The `vltava` binary of an earlier release; upgrade scenarios are skipped without it
    #[arg(long, value_name = "BINARY")]
    older: Option<PathBuf>,
    /// Class path of Kafka's clients
    #[arg(long)]
    kafka_classpath: String,
    /// Python interpreter with confluent-kafka installed
    #[arg(long)]
    python: PathBuf,
    /// Directory for broker data and logs; removed for successful runs
    #[arg(long)]
    work: PathBuf,
    /// Scenarios to run; defaults to the selected set
    #[arg(long)]
    scenario: Vec<String>,
    /// Scenario set
    #[arg(long, value_enum, default_value_t = Set::Long)]
    set: Set,
    /// Number of brokers (repeatable)
    #[arg(long, default_value = "3")]
    brokers: Vec<usize>,
    /// Seed for choosing fault targets
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Report file; defaults to standard output
    #[arg(long)]
    out: Option<PathBuf>,
    /// Run against Apache Kafka instead, to validate the harness
    #[arg(long)]
    against_kafka: bool,
    /// Run the negative controls, which the checker must detect
    #[arg(long)]
    control: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Set {
    Short,
    Long,
}

fn main() -> Result<()> {
    match Cli::parse().command {
        Command::Run(options) => run_all(&options),
        Command::List => {
            for scenario in scenario::all().iter().chain(&scenario::controls()) {
                println!("{:<24} {}", scenario.name, scenario.description);
            }
            Ok(())
        }
        Command::Query { address, query } => {
            println!("{}", query::execute(&address, &query)?);
            Ok(())
        }
        Command::Drive { part, name, bootstrap } => driver::run(part, &name, &bootstrap),
    }
}

fn run_all(options: &Options) -> Result<()> {
    let chosen = choose(options)?;
    std::fs::create_dir_all(&options.work)?;
    let work = options.work.canonicalize()?;
    network::sweep()?;
    disk::sweep(&work)?;
    let subject = if options.against_kafka {
        Subject::Kafka(options.kafka_classpath.clone())
    } else {
        Subject::Vltava(binary(&options.vltava)?)
    };
    let older = options.older.as_deref().map(binary).transpose()?.map(Subject::Vltava);
    let drivers = Drivers::new(&options.python, &options.kafka_classpath, &work)?;
    let mut rows = Vec::new();
    for &brokers in &options.brokers {
        ensure!(brokers == 1 || brokers >= 3, "--brokers {brokers}: 1, or at least 3");
        let setup = Setup {
            subject: subject.clone(),
            older: older.clone(),
            drivers: drivers.clone(),
            brokers,
            seed: options.seed,
        };
        for &scenario in chosen.iter().filter(|scenario| scenario.min_brokers <= brokers) {
            rows.push(run_one(scenario, &setup, &work)?);
        }
    }
    ensure!(!rows.is_empty(), "none of these scenarios is for so few brokers");
    let text = report::markdown(&rows, options.seed);
    match &options.out {
        Some(path) => std::fs::write(path, text)
            .with_context(|| format!("cannot write {}", path.display()))?,
        None => println!("{text}"),
    }
    let bad: Vec<&str> =
        rows.iter().filter(|row| !row.has_passed()).map(|row| row.scenario.name).collect();
    println!("scenarios: {} good, {} bad", rows.len() - bad.len(), bad.len());
    if !bad.is_empty() {
        bail!("not as it should be: {}; files in {}", bad.join(", "), work.display());
    }
    Ok(())
}

/// Returns an absolute path, because brokers start in another directory.
fn binary(path: &Path) -> Result<PathBuf> {
    path.canonicalize()
        .with_context(|| format!("{} is missing: `cargo build -p vltava`", path.display()))
}

fn run_one(scenario: Scenario, setup: &Setup, work: &Path) -> Result<Row> {
    let dir = work.join(format!("{}-{}", scenario.name, setup.brokers));
    if dir.exists() {
        std::fs::remove_dir_all(&dir)?;
    }
    std::fs::create_dir_all(&dir)?;
    println!("{} on {} brokers …", scenario.name, setup.brokers);
    let started = Instant::now();
    let outcome = Run::execute(&scenario, setup, &dir).map_err(|error| format!("{error:#}"));
    let row = Row { scenario, brokers: setup.brokers, outcome };
    println!("{:.0} s, {}", started.elapsed().as_secs_f64(), row.summary());
    if row.has_passed() {
        std::fs::remove_dir_all(&dir)?;
    }
    Ok(row)
}

fn choose(options: &Options) -> Result<Vec<Scenario>> {
    let all = if options.control { scenario::controls() } else { scenario::all() };
    if options.scenario.is_empty() {
        let is_selected = |scenario: &Scenario| {
            let is_of_set = options.control || options.set == Set::Long || scenario.short;
            is_of_set && (options.older.is_some() || !scenario.starts_on_older_release)
        };
        return Ok(all.into_iter().filter(is_selected).collect());
    }
    let find = |name: &String| {
        let found = all.iter().find(|scenario| scenario.name == name).copied();
        let found = found
            .with_context(|| format!("no scenario is called {name}: `faults list` names them"))?;
        ensure!(
            options.older.is_some() || !found.starts_on_older_release,
            "{name} needs the binary of an earlier release: --older"
        );
        Ok(found)
    };
    options.scenario.iter().map(find).collect()
}
