//! The flags `-c` and `-f`, which may be mixed and run in the order of the command line.

use std::path::PathBuf;

use clap::{Arg, ArgAction, ArgMatches, Args, Command, FromArgMatches, value_parser};

#[derive(Debug)]
#[cfg_attr(not(feature = "sql"), expect(dead_code, reason = "only the SQL engine reads them"))]
pub(super) enum Input {
    Command(String),
    File(PathBuf),
}

/// Implemented without `derive`, which loses the order between two flags.
#[derive(Debug)]
pub(super) struct Inputs(pub(super) Vec<Input>);

impl Args for Inputs {
    fn augment_args(command: Command) -> Command {
        let statements = Arg::new("command")
            .short('c')
            .long("command")
            .value_name("SQL")
            // SQL may start with a comment.
            .allow_hyphen_values(true)
            .action(ArgAction::Append)
            .help("Run these statements and exit; repeatable");
        let file = Arg::new("file")
            .short('f')
            .long("file")
            .value_name("FILE")
            .value_parser(value_parser!(PathBuf))
            .action(ArgAction::Append)
            .help(
                "Run the statements of a file, or of standard input for `-`, and exit; repeatable",
            );
        command.arg(statements).arg(file)
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl FromArgMatches for Inputs {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let positions = |id| matches.indices_of(id).into_iter().flatten();
        let commands = matches.get_many("command").into_iter().flatten().cloned();
        let files = matches.get_many("file").into_iter().flatten().cloned();
        let mut inputs: Vec<_> = positions("command").zip(commands.map(Input::Command)).collect();
        inputs.extend(positions("file").zip(files.map(Input::File)));
        inputs.sort_by_key(|(position, _)| *position);
        Ok(Self(inputs.into_iter().map(|(_, input)| input).collect()))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        self.0.extend(Self::from_arg_matches(matches)?.0);
        Ok(())
    }
}
