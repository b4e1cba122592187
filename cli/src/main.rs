//! The `vltava` binary. [`commands`] has the subcommands, [`up`] the local engine, and
//! [`kubernetes`] the Kubernetes dry run. [`environment`] reads the variables of Kafka's images.
//!
//! Only this crate prints to standard output, and only records and reports. Logs, errors and the
//! status of `up` go to standard error. A closed pipe ends a command silently. SIGINT and SIGTERM
//! shut down long-running commands gracefully.

mod aliases;
#[cfg(feature = "kubernetes")]
mod app_library;
mod app_sql;
mod args;
mod commands;
mod connect_topics;
mod environment;
mod escape;
mod format;
mod help;
mod input;
#[cfg(feature = "kubernetes")]
mod kubernetes;
mod logging;
mod node_address;
mod objects;
mod offsets;
mod output;
mod plugins;
mod properties;
mod rack;
mod record_filter;
#[cfg(feature = "sql")]
mod sql_definitions;
mod sql_limits;
#[cfg(feature = "jdbc")]
mod sql_lookup;
#[cfg(feature = "sql")]
mod sql_reference;
mod terminal;
#[cfg(feature = "tools")]
mod tools;
mod up;
mod yaml;

use std::process::ExitCode;

use streams::program::shutdown;

// `--all-features` enables the simulation's planted bugs. Linting that is fine; linking it is not.
#[cfg(not(clippy))]
const _: () = assert!(
    !storage::HAS_TEST_HOOKS,
    "the feature `sim/hooks` is for the simulation only; build `vltava` with `--features full`"
);

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    #[cfg(feature = "objects")]
    archive::install_cloud_stores(object_stores::open_archive);
    let mut arguments = std::env::args_os().collect();
    aliases::expand(&mut arguments);
    let tool = aliases::kafka_tool(&arguments);
    let parsed = match tool {
        #[cfg(feature = "tools")]
        Some(tool) => tools::parse(tool, arguments),
        #[cfg(not(feature = "tools"))]
        Some(_) => {
            terminal::Terminal::new().error(plugins::NO_TOOLS);
            return ExitCode::FAILURE;
        }
        None => args::parse(arguments),
    };
    let cli = match parsed {
        Ok(cli) => cli,
        // Kafka's tools exit with 1 on invalid usage, whereas clap exits with 2.
        Err(error) if tool.is_some() && error.use_stderr() => {
            let _ = error.print();
            return ExitCode::FAILURE;
        }
        Err(error) => error.exit(),
    };
    let terminal = terminal::Terminal::new();
    logging::init(&cli.logging, cli.command.default_log_level(), &terminal);
    let runtime = match tokio::runtime::Builder::new_multi_thread().enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => {
            terminal.error(&format!("cannot start worker threads: {error}"));
            return ExitCode::FAILURE;
        }
    };
    let result = runtime.block_on(commands::run(cli.command, &terminal));
    // A thread that reads a terminal cannot be interrupted; waiting for it would hang the exit.
    runtime.shutdown_background();
    match result {
        Ok(code) => code,
        Err(error) if output::is_closed_pipe(&error) => ExitCode::SUCCESS,
        Err(error) => {
            terminal.error(&format!("{error:#}"));
            ExitCode::FAILURE
        }
    }
}
