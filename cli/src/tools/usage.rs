//! The syntax of Kafka's option parsers, and the options that have no equivalent here.

use std::ffi::OsString;

use clap::error::{ContextKind, ErrorKind};
use clap::{Arg, Command, CommandFactory, FromArgMatches};

use crate::args::Cli;

/// Invalid usage that is detected after parsing. It goes to standard error, with exit code 1.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct UsageError(pub(super) String);

/// Parses `vltava TOOL ...`. Options may start with a single dash.
pub(crate) fn parse(tool: &str, mut arguments: Vec<OsString>) -> Result<Cli, clap::Error> {
    // Only these tools use argparse4j, which accepts abbreviations.
    let allows_abbreviations = matches!(
        tool,
        "kafka-cluster"
            | "kafka-features"
            | "kafka-metadata-quorum"
            | "kafka-producer-perf-test"
            | "kafka-storage"
            | "kafka-transactions"
    );
    let cli = Cli::command()
        .propagate_version(true)
        .infer_long_args(allows_abbreviations)
        .mut_subcommand(tool, |command| {
            for argument in &mut arguments {
                add_second_dash(&command, argument);
            }
            command.arg_required_else_help(true).mut_args(|option| {
                let takes_values = option.get_action().takes_values();
                option.allow_negative_numbers(takes_values)
            })
        });
    Cli::from_arg_matches(&cli.try_get_matches_from(arguments).map_err(explain_unsupported)?)
}

fn add_second_dash(command: &Command, argument: &mut OsString) {
    let Some(rest) = argument.to_str().and_then(|text| text.strip_prefix('-')) else { return };
    let name = rest.split_once('=').map_or(rest, |(name, _)| name);
    let mut names = command.get_arguments().filter_map(Arg::get_long_and_visible_aliases).flatten();
    if names.any(|option| option == name) {
        *argument = format!("--{rest}").into();
    }
}

fn explain_unsupported(error: clap::Error) -> clap::Error {
    let option = error.get(ContextKind::InvalidArg).map_or_default(ToString::to_string);
    let remedy = match option.as_str() {
        "--zookeeper" | "--authorizer" | "--authorizer-properties" => {
            "use --bootstrap-server with a broker's address"
        }
        "--delete-config" => "use kafka-configs --alter --delete-config",
        "--message-send-max-retries" => "limit retries with the property delivery.timeout.ms",
        "--socket-buffer-size" => "the kernel sizes socket buffers",
        "--print-metrics" => "it reports the internals of the Java client",
        "--new-consumer" | "--threads" | "--num-fetch-threads" => "Kafka has removed it; omit it",
        "--index-sanity-check" | "--verify-index-only" | "--max-message-size" => {
            "use Kafka's distribution to check indexes"
        }
        "--cluster-metadata-decoder" => "the metadata log does not have Kafka's format",
        "--offsets-decoder"
        | "--transaction-log-decoder"
        | "--key-decoder-class"
        | "--value-decoder-class" => "use Kafka's distribution to decode records",
        _ => return error,
    };
    clap::Error::raw(ErrorKind::UnknownArgument, format!("{option} is not supported: {remedy}\n"))
}
