//! `vltava app`: checks, tests, explains and draws StreamsApps without a broker, and resets them.

use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;

use ::streams::Reset;
use ::streams::program::CommandConfig;
use anyhow::Context;
use clap::{Args, Subcommand};

use super::cluster::{BrokersArgs, ClusterArgs, use_certificate};
use crate::escape;
use crate::output;
use crate::terminal::Terminal;
use crate::up::apps::{self, Apps, DesiredApp, SchemaLookup};

const EXAMPLES: &str = "Examples:
  vltava app test examples/wordcount/app.yaml
  vltava app check examples/wordcount
  vltava app explain examples/sql/app.yaml
  vltava app graph examples/wordcount/app.yaml > wordcount.svg
  vltava app reset examples/wordcount/app.yaml --dry-run

Exit codes: 0 success, 1 an app does not compile, a test failed or a reset was rejected, 2 usage error.";

/// Check, test, explain, draw and reset StreamsApps
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct AppArgs {
    #[command(subcommand)]
    command: AppCommand,
    /// Schema registry for SQL that declares no columns [default: the app's schemaRegistry]
    #[arg(long, global = true, value_name = "URL")]
    registry: Option<String>,
    #[command(flatten)]
    config: CommandConfig,
}

#[derive(Debug, Subcommand)]
enum AppCommand {
    /// Run the tests defined in the apps
    Test {
        /// Files or directories containing StreamsApps
        #[arg(required = true, value_name = "FILE|DIR")]
        files: Vec<PathBuf>,
    },
    /// Check types and names, including those in expressions
    Check {
        /// Files or directories containing StreamsApps
        #[arg(required = true, value_name = "FILE|DIR")]
        files: Vec<PathBuf>,
    },
    /// Print the plan of a SQL app, and mark the state that grows without bound
    Explain {
        /// File with one StreamsApp
        #[arg(value_name = "FILE")]
        file: PathBuf,
    },
    /// Print the reference of SQL functions as Markdown
    #[cfg(feature = "sql")]
    #[command(hide = true)]
    SqlFunctions,
    /// Print an app's topology as SVG
    Graph {
        /// File with one StreamsApp
        #[arg(value_name = "FILE")]
        file: PathBuf,
    },
    /// Delete a stopped app's state and offsets so that it reprocesses its input
    Reset {
        /// File with one StreamsApp
        #[arg(value_name = "FILE")]
        file: PathBuf,
        /// Only list what would be done
        #[arg(long)]
        dry_run: bool,
        #[command(flatten)]
        brokers: BrokersArgs,
    },
}

pub(crate) async fn run(args: AppArgs, terminal: &Terminal) -> anyhow::Result<ExitCode> {
    // Most apps are checked without a connection, and do not need the certificate.
    if let Err(error) = use_certificate(&args.config) {
        terminal.warning(&format!("{error:#}"));
    }
    let lookup = SchemaLookup::Once { url: args.registry.as_deref() };
    let (files, with_tests) = match args.command {
        AppCommand::Test { files } => (files, true),
        AppCommand::Check { files } => (files, false),
        AppCommand::Explain { file } => return explain(&apps::read_one(&file, lookup).await?),
        #[cfg(feature = "sql")]
        AppCommand::SqlFunctions => return sql_functions(),
        AppCommand::Graph { file } => return graph(&apps::read_one(&file, lookup).await?),
        AppCommand::Reset { file, dry_run, brokers } => {
            let cluster = ClusterArgs { brokers, config: args.config };
            return reset(&apps::read_one(&file, lookup).await?, dry_run, &cluster).await;
        }
    };
    let Apps { apps, errors, image_apps } = apps::read(files, lookup).await;
    for error in &errors {
        terminal.error(error);
    }
    if apps.is_empty() && errors.is_empty() && image_apps.is_empty() {
        anyhow::bail!("there is no StreamsApp in these files");
    }
    let mut is_ok = errors.is_empty();
    let mut out = output::stdout();
    for name in &image_apps {
        writeln!(out, "{name}: not checked, its topology is in its image")?;
    }
    for app in &apps {
        if with_tests {
            is_ok &= test(app, &mut out)?;
            continue;
        }
        let problems = ::streams::app::check_app_in(&app.spec, app.environment());
        for problem in &problems {
            terminal.error(&app.locate(problem).to_string());
            is_ok = false;
        }
        if problems.is_empty() {
            writeln!(out, "{}: well typed", app.declared.name)?;
        }
    }
    out.flush()?;
    Ok(if is_ok { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

fn explain(app: &DesiredApp) -> anyhow::Result<ExitCode> {
    let name = &app.declared.name;
    let plan = app.topology.plan().with_context(|| {
        format!("'{name}' has no SQL to explain; `vltava app graph` draws its pipelines")
    })?;
    let mut out = output::stdout();
    for line in plan.lines() {
        writeln!(out, "{}", escape::line(line))?;
    }
    out.flush()?;
    Ok(ExitCode::SUCCESS)
}

#[cfg(feature = "sql")]
fn sql_functions() -> anyhow::Result<ExitCode> {
    let mut out = output::stdout();
    crate::sql_reference::write(&mut out)?;
    out.flush()?;
    Ok(ExitCode::SUCCESS)
}

fn graph(app: &DesiredApp) -> anyhow::Result<ExitCode> {
    let mut out = output::stdout();
    out.write_all(::streams::app::graph_svg(&app.topology, &app.declared.name).as_bytes())?;
    out.flush()?;
    Ok(ExitCode::SUCCESS)
}

async fn reset(app: &DesiredApp, dry_run: bool, cluster: &ClusterArgs) -> anyhow::Result<ExitCode> {
    let admin = cluster.client()?.admin();
    let id = app.application_id();
    let context = || format!("cannot reset '{id}'");
    let reset = Reset::plan(&admin, id, &[&app.topology]).await.with_context(context)?;
    if !dry_run {
        reset.carry_out(&admin).await.with_context(context)?;
    }
    let mut out = output::stdout();
    writeln!(
        out,
        "{reset}{id}: {}",
        if dry_run { "dry run, nothing is changed" } else { "reset" }
    )?;
    out.flush()?;
    Ok(ExitCode::SUCCESS)
}

/// Runs an app's tests and prints the results.
fn test(app: &DesiredApp, out: &mut impl Write) -> anyhow::Result<bool> {
    let report = ::streams::app::test_app_in(&app.spec, app.environment());
    writeln!(out, "{}", app.declared.name)?;
    for test in &report.tests {
        let name = escape::line(&test.name);
        if test.passed() {
            writeln!(out, "  ok      {name}")?;
        } else {
            let location = app.location(&test.path).to_string();
            writeln!(out, "  FAILED  {name} ({})", escape::line(&location))?;
        }
        for failure in &test.failures {
            writeln!(out, "          {}", escape::lines(failure))?;
        }
        for note in &test.notes {
            writeln!(out, "          note: {}", escape::lines(note))?;
        }
    }
    let failed = report.tests.iter().filter(|test| !test.passed()).count();
    writeln!(out, "  {} passed, {failed} failed", report.tests.len() - failed)?;
    Ok(report.passed())
}
