//! Subcommands and global flags.

use std::ffi::OsString;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Args, CommandFactory, FromArgMatches, Parser, Subcommand, ValueEnum};

use crate::commands::{
    app, backup, broker, canary, completions, connect, connect_distributed, connect_standalone,
    console, consume, convert, dismiss, file, group, http, init, kubectl, man, operator, plan,
    produce, registry, repair, rest, sql_endpoint, standby, streams, topic, up, verify,
};

const VERSION: &str = concat!(
    env!("CARGO_PKG_VERSION"),
    " (commit ",
    env!("BUILD_COMMIT"),
    ", features: ",
    env!("BUILD_FEATURES"),
    ")"
);

const EXAMPLES: &str = "\
Examples:
  vltava init demo                         write an example pipeline
  vltava up -f demo                        run it on this machine
  vltava app test demo/app.yaml            run the tests of its Streams app
  vltava plan -f demo                      preview its changes to a running cluster
  vltava up                                start an empty platform: Kafka on 9092, Connect on 8083
  vltava topic create lines -p 3           create a topic
  echo 'a:1' | vltava produce lines -k :   write one record per line
  vltava consume lines --from-beginning    read the records

Exit codes: 0 success, 1 failure (the cause is on standard error), 2 invalid usage.";

/// A Kafka-compatible streaming platform in one binary: broker, Connect, Streams and operator
#[derive(Debug, Parser)]
#[command(name = "vltava", version = VERSION, after_help = EXAMPLES, max_term_width = 100)]
pub(crate) struct Cli {
    #[command(subcommand)]
    pub(crate) command: Command,
    #[command(flatten)]
    pub(crate) logging: LoggingArgs,
}

#[derive(Debug, Args)]
pub(crate) struct LoggingArgs {
    /// Format of logs on standard error; filter them with RUST_LOG, e.g. `info,broker=debug`
    #[arg(
        long,
        global = true,
        value_enum,
        default_value = "text",
        value_name = "FORMAT",
        help_heading = "Logging"
    )]
    pub(crate) log_format: LogFormat,
}

/// Human-readable text, or JSON lines for log collectors.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum LogFormat {
    Text,
    Json,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    Init(init::InitArgs),
    Up(up::UpArgs),
    Console(Box<console::ConsoleArgs>),
    Plan(plan::PlanArgs),
    Convert(convert::ConvertArgs),
    Topic(topic::TopicArgs),
    Produce(produce::ProduceArgs),
    Consume(consume::ConsumeArgs),
    Sql(Box<crate::commands::sql::SqlArgs>),
    Group(group::GroupArgs),
    Backup(backup::BackupArgs),
    Standby(standby::StandbyArgs),
    Repair(repair::RepairArgs),
    Verify(verify::VerifyArgs),
    Migrate(crate::commands::migrate::MigrateArgs),
    App(app::AppArgs),
    Dismiss(dismiss::DismissArgs),
    Broker(broker::BrokerArgs),
    Connect(connect::ConnectArgs),
    ConnectStandalone(connect_standalone::StandaloneArgs),
    ConnectDistributed(connect_distributed::DistributedArgs),
    ConnectJava(Box<crate::commands::connect_java::ConnectJavaArgs>),
    Registry(registry::RegistryArgs),
    Rest(rest::RestArgs),
    SqlEndpoint(Box<sql_endpoint::SqlEndpointArgs>),
    Canary(canary::CanaryArgs),
    Streams(streams::StreamsArgs),
    Operator(operator::OperatorArgs),
    Kubectl(kubectl::KubectlArgs),
    File(file::FileArgs),
    Http(http::HttpArgs),
    Completions(completions::CompletionsArgs),
    Man(man::ManArgs),
    Links(crate::commands::links::LinksArgs),
    #[cfg(feature = "tools")]
    #[command(flatten)]
    Tool(crate::tools::Tool),
}

impl Command {
    /// Returns the default level: servers log their activity, tools only problems.
    pub(crate) fn default_log_level(&self) -> &'static str {
        match self {
            Self::Broker(_)
            | Self::Canary(_)
            | Self::Connect(_)
            | Self::ConnectStandalone(_)
            | Self::ConnectDistributed(_)
            | Self::ConnectJava(_)
            | Self::Console(_)
            | Self::Registry(_)
            | Self::Rest(_)
            | Self::SqlEndpoint(_)
            | Self::Streams(_)
            | Self::Operator(_) => "info",
            Self::Up(_) | Self::Verify(_) | Self::Migrate(_) => "warn",
            #[cfg(feature = "tools")]
            Self::Tool(crate::tools::Tool::ServerStart(_)) => "info",
            #[cfg(feature = "tools")]
            Self::Tool(_) => "warn",
            _ => "error",
        }
    }
}

/// Parses the arguments, after [`crate::aliases::expand`].
///
/// # Errors
/// If the usage is invalid, or help or the version was requested.
pub(crate) fn parse(arguments: Vec<OsString>) -> Result<Cli, clap::Error> {
    if let [_, command, flag, ..] = arguments.as_slice()
        && crate::aliases::CONNECT_SCRIPTS.iter().any(|script| command == script)
        && flag == "-daemon"
    {
        let reason = "-daemon is not supported: the worker runs in the foreground; start it with a service manager or nohup";
        return Err(Cli::command().error(ErrorKind::UnknownArgument, reason));
    }
    if let [program, command, flag] = arguments.as_slice()
        && command == "help"
        && flag == "--all"
    {
        return Cli::try_parse_from([program, command]);
    }
    let matches = crate::help::with_groups(Cli::command()).try_get_matches_from(&arguments);
    Cli::from_arg_matches(&matches.map_err(|error| suggest_file_flag(error, &arguments))?)
}

/// Adds a tip to the error for a path without `-f`, as in `vltava up demo`.
fn suggest_file_flag(mut error: clap::Error, arguments: &[OsString]) -> clap::Error {
    let path = error.get(ContextKind::InvalidArg).map_or_default(ToString::to_string);
    if error.kind() != ErrorKind::UnknownArgument || path.starts_with('-') {
        return error;
    }
    let cli = Cli::command();
    let command = arguments.iter().skip(1).find_map(|word| cli.find_subcommand(word));
    let is_file_flag =
        |flag: &clap::Arg| flag.get_short() == Some('f') && flag.get_long() == Some("file");
    if command.is_some_and(|command| command.get_arguments().any(is_file_flag)) {
        let tip = format!("to pass a file or directory, use '-f {path}'");
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
    }
    error
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clap_definition_is_valid() {
        Cli::command().debug_assert();
    }

    #[test]
    fn kafka_scripts_accept_files_dir_and_reject_daemon_flag() {
        let parse = |line: String| {
            let mut arguments = line.split(' ').map(Into::into).collect();
            crate::aliases::expand(&mut arguments);
            parse(arguments)
        };
        for call in ["bin/connect-distributed.sh", "vltava connect-standalone"] {
            parse(format!("{call} --files-dir data w.properties")).unwrap();
            let error = parse(format!("{call} -daemon w.properties")).unwrap_err();
            assert!(error.to_string().contains("runs in the foreground"), "{error}");
        }
    }

    #[test]
    fn every_command_has_help() {
        for command in Cli::command().get_subcommands() {
            assert!(command.get_about().is_some(), "{} has no help", command.get_name());
            for argument in command.get_arguments() {
                assert!(
                    argument.get_help().is_some(),
                    "{} {} has no help",
                    command.get_name(),
                    argument.get_id()
                );
            }
        }
    }

    fn error_of(line: &str) -> String {
        parse(line.split(' ').map(Into::into).collect()).unwrap_err().to_string()
    }

    #[test]
    fn suggests_file_flag_for_a_path() {
        assert!(error_of("vltava up demo --once").contains("use '-f demo'"));
        assert!(!error_of("vltava up --demo").contains("use '-f"));
        assert!(!error_of("vltava canary demo").contains("use '-f"));
    }

    #[test]
    fn help_all_lists_every_command() {
        let help = error_of("vltava help --all");
        for command in Cli::command().get_subcommands() {
            assert!(help.contains(&format!("\n  {} ", command.get_name())), "{help}");
        }
    }

    #[test]
    fn every_bootstrap_flag_accepts_kafkas_name() {
        let mut pending = vec![Cli::command()];
        while let Some(command) = pending.pop() {
            for flag in command.get_arguments().filter(|it| it.get_long() == Some("bootstrap")) {
                let aliases = flag.get_all_aliases().unwrap_or_default();
                assert!(aliases.contains(&"bootstrap-server"), "{}", command.get_name());
            }
            pending.extend(command.get_subcommands().cloned());
        }
        let line = "vltava topic list --bootstrap-server kafka:9092";
        parse(line.split(' ').map(Into::into).collect()).unwrap();
    }
}
