//! The backslash commands, a subset of psql's.

use std::io::{self, Write};

use crate::output::Table;

/// The usage and the description of each command.
pub(super) const COMMANDS: [(&str, &str); 6] = [
    (r"\dt", "List the topics and views"),
    (r"\d NAME", "Describe the columns of a topic or view"),
    (r"\x [on|off]", "Print each column of a table on a separate line"),
    (r"\timing [on|off]", "Print the duration of each statement"),
    (r"\?", "Print this help"),
    (r"\q", "Quit"),
];

const HELP: &str = "
A statement ends with a semicolon. Tab completes names, and Ctrl-C cancels a statement.

  SELECT _offset, _value FROM orders WHERE _timestamp > now() - interval '1 hour';
  SUBSCRIBE TO orders;
  SET skip_undecodable = on;";

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Command {
    /// An abbreviation of this statement.
    Sql(String),
    /// Sets the expanded display, or toggles it.
    Expanded(Option<bool>),
    /// Sets the timing of statements, or toggles it.
    Timing(Option<bool>),
    Help,
    Quit,
}

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum CommandError {
    #[error(r"unknown command {0}; \? lists the commands")]
    Unknown(String),
    #[error("{0} takes no argument")]
    UnexpectedArgument(String),
    #[error("{0} takes `on` or `off`")]
    InvalidSwitch(String),
}

impl Command {
    pub(super) fn parse(line: &str) -> Result<Self, CommandError> {
        let line = line.trim_end_matches(';');
        let (name, argument) = line.split_once(char::is_whitespace).unwrap_or((line, ""));
        let switch = |text| match text {
            "" => Ok(None),
            _ => sql_types::text::parse_bool(text)
                .map(Some)
                .map_err(|_| CommandError::InvalidSwitch(name.to_owned())),
        };
        match (name, argument.trim()) {
            (r"\d" | r"\dt", "") => Ok(Self::Sql("SHOW TABLES".to_owned())),
            (r"\d" | r"\d+", relation) => Ok(Self::Sql(describe(relation))),
            (r"\x", value) => switch(value).map(Self::Expanded),
            (r"\timing", value) => switch(value).map(Self::Timing),
            (r"\?", "") => Ok(Self::Help),
            (r"\q", "") => Ok(Self::Quit),
            (r"\dt" | r"\?" | r"\q", _) => Err(CommandError::UnexpectedArgument(name.to_owned())),
            _ => Err(CommandError::Unknown(name.to_owned())),
        }
    }
}

/// Accepts a topic's name as `\dt` prints it, even if SQL needs quotes around it.
fn describe(relation: &str) -> String {
    if relation.contains('"') {
        format!("DESCRIBE {relation}")
    } else {
        format!("DESCRIBE \"{relation}\"")
    }
}

/// # Errors
/// If writing fails.
pub(super) fn print_help(out: &mut impl Write) -> io::Result<()> {
    let mut table = Table::new(["COMMAND", "DESCRIPTION"]);
    for (usage, description) in COMMANDS {
        table.row([usage.to_owned(), description.to_owned()]);
    }
    table.print(out)?;
    writeln!(out, "{HELP}")?;
    out.flush()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_arguments() {
        let sql = |text: &str| Ok(Command::Sql(text.to_owned()));
        assert_eq!(Command::parse(r"\d"), sql("SHOW TABLES"));
        assert_eq!(Command::parse(r"\d  word-counts;"), sql(r#"DESCRIBE "word-counts""#));
        assert_eq!(Command::parse(r#"\d public."A""#), sql(r#"DESCRIBE public."A""#));
        assert_eq!(Command::parse(r"\x"), Ok(Command::Expanded(None)));
        assert_eq!(Command::parse(r"\timing off"), Ok(Command::Timing(Some(false))));
    }

    #[test]
    fn errors_name_the_command() {
        for (line, message) in [
            (r"\copy a", r"unknown command \copy; \? lists the commands"),
            (r"\dt a*", r"\dt takes no argument"),
            (r"\x auto", r"\x takes `on` or `off`"),
        ] {
            assert_eq!(Command::parse(line).unwrap_err().to_string(), message);
        }
    }
}
