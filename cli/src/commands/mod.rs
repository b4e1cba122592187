//! One module per command, with its flags, help and implementation.

pub(crate) mod app;
pub(crate) mod backup;
pub(crate) mod broker;
pub(crate) mod canary;
pub(crate) mod cluster;
pub(crate) mod completions;
pub(crate) mod connect;
pub(crate) mod connect_distributed;
pub(crate) mod connect_java;
pub(crate) mod connect_standalone;
pub(crate) mod console;
pub(crate) mod consume;
pub(crate) mod convert;
pub(crate) mod dismiss;
pub(crate) mod file;
pub(crate) mod group;
pub(crate) mod http;
pub(crate) mod init;
pub(crate) mod kubectl;
pub(crate) mod links;
pub(crate) mod man;
pub(crate) mod migrate;
pub(crate) mod operator;
pub(crate) mod plan;
pub(crate) mod produce;
pub(crate) mod registry;
pub(crate) mod repair;
pub(crate) mod rest;
pub(crate) mod sql;
pub(crate) mod sql_endpoint;
pub(crate) mod standby;
pub(crate) mod streams;
pub(crate) mod topic;
pub(crate) mod up;
pub(crate) mod verify;

use std::process::ExitCode;

use crate::args::Command;
use crate::terminal::Terminal;

/// Runs the command.
///
/// # Errors
/// If the command fails. The process prints the error and exits with code 1.
pub(crate) async fn run(command: Command, terminal: &Terminal) -> anyhow::Result<ExitCode> {
    match command {
        Command::Init(args) => init::run(&args),
        Command::Up(args) => up::run(args, terminal).await,
        Command::Console(args) => console::run(*args).await,
        Command::Plan(args) => plan::run(args).await,
        Command::Convert(args) => convert::run(&args, terminal),
        Command::Topic(args) => topic::run(args).await,
        Command::Produce(args) => produce::run(args).await,
        Command::Consume(args) => consume::run(args).await,
        Command::Sql(args) => sql::run(*args, terminal).await,
        Command::Group(args) => group::run(args).await,
        Command::Backup(args) => backup::run(args, terminal).await,
        Command::Standby(args) => standby::run(args, terminal).await,
        Command::Repair(args) => repair::run(args).await,
        Command::Verify(args) => verify::run(args).await,
        Command::Migrate(args) => migrate::run(args).await,
        Command::App(args) => app::run(args, terminal).await,
        Command::Dismiss(args) => dismiss::run(args).await,
        Command::Broker(args) => broker::run(args).await,
        Command::Connect(args) => connect::run(args).await,
        Command::ConnectStandalone(args) => connect_standalone::run(args).await,
        Command::ConnectDistributed(args) => connect_distributed::run(args).await,
        Command::ConnectJava(args) => connect_java::run(*args).await,
        Command::Registry(args) => registry::run(args).await,
        Command::Rest(args) => rest::run(args).await,
        Command::SqlEndpoint(args) => sql_endpoint::run(*args).await,
        Command::Canary(args) => canary::run(args).await,
        Command::Streams(args) => streams::run(args).await,
        Command::Operator(args) => operator::run(args).await,
        Command::Kubectl(args) => kubectl::run(args),
        Command::File(args) => file::run(&args),
        Command::Http(args) => http::run(args).await,
        Command::Completions(args) => completions::run(&args),
        Command::Man(args) => man::run(&args),
        Command::Links(args) => links::run(&args),
        #[cfg(feature = "tools")]
        Command::Tool(tool) => crate::tools::run(tool).await,
    }
}
