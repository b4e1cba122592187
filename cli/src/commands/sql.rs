//! `vltava sql`: runs queries in this process, and reads the topics as an ordinary client.
//!
//! The prompt and the scripts pass their lines to the `splitter`, and its requests to the `shell`.
//! Results go to standard output, and everything else to standard error. A script stops at the
//! first statement that does not succeed.

#[cfg(feature = "sql")]
mod backslash;
#[cfg(feature = "sql")]
mod completion;
#[cfg(feature = "sql")]
mod diagnostic;
#[cfg(feature = "sql")]
mod encoder;
mod inputs;
#[cfg(feature = "sql")]
mod progress;
#[cfg(feature = "sql")]
mod prompt;
#[cfg(feature = "sql")]
mod screen;
#[cfg(feature = "sql")]
mod script;
#[cfg(feature = "sql")]
mod shell;
#[cfg(feature = "sql")]
mod splitter;
#[cfg(feature = "sql")]
mod start;
#[cfg(feature = "sql")]
mod table;

use std::path::PathBuf;

use clap::{Args, ValueEnum};

use self::inputs::Inputs;
#[cfg(feature = "sql")]
pub(crate) use self::start::run;
use super::cluster::ClusterArgs;
use crate::sql_limits::LimitArgs;

const EXAMPLES: &str = "\
Examples:
  vltava sql                                             open a prompt
  vltava sql -c \"SELECT _value ->> 'status', count(*) FROM orders GROUP BY 1\"
  vltava sql --resources demo -c 'SUBSCRIBE TO revenue'  follow a view of an app
  vltava sql --registry http://127.0.0.1:8081 -f report.sql --format csv > report.csv

Without -c or -f, statements come from the prompt or from standard input. By default, a query may
use 1 GiB of memory, and has no limit on its duration or its result. The first failed statement ends
a script with exit code 1, and Ctrl-C with 130.";

/// Query topics and views with SQL
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct SqlArgs {
    #[command(flatten)]
    inputs: Inputs,
    /// Comma-separated URLs of the schema registry that has the columns of topics. Defaults to
    /// schema.registry.url of --command-config
    #[arg(long, visible_alias = "registry-url", value_name = "URL")]
    registry: Option<String>,
    /// File or directory with the SQL apps whose views and sources can be queried; repeatable
    #[arg(long, value_name = "PATH")]
    resources: Vec<PathBuf>,
    /// Do not read or write the prompt's history, ~/.local/state/vltava/sql_history
    #[arg(long)]
    no_history: bool,
    #[command(flatten)]
    cluster: ClusterArgs,
    #[command(flatten)]
    output: OutputArgs,
    #[command(flatten)]
    limits: LimitArgs,
}

#[derive(Clone, Copy, Debug, Args)]
#[command(next_help_heading = "Output")]
struct OutputArgs {
    /// Format of results; `json` is an array, and `jsonl` has one object per line
    #[arg(long, value_enum, default_value = "table", value_name = "FORMAT")]
    format: Format,
    /// Print each column of a table on a separate line
    #[arg(short = 'x', long)]
    expanded: bool,
    /// In CSV, omit the apostrophe that keeps a spreadsheet from evaluating text such as `=1+1`
    #[arg(long)]
    no_escape_formulas: bool,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Format {
    Table,
    Csv,
    Json,
    Jsonl,
}

#[cfg(not(feature = "sql"))]
pub(crate) async fn run(
    _: SqlArgs,
    _: &crate::terminal::Terminal,
) -> anyhow::Result<std::process::ExitCode> {
    anyhow::bail!(crate::plugins::NO_SQL)
}
