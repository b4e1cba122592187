//! The top-level help, which lists the commands in groups. clap has headings only for flags.

use clap::Command;

/// Each heading with its commands. Kafka's tools share one line after them.
const GROUPS: [(&str, &[&str]); 5] = [
    ("Pipelines", &["init", "up", "app", "plan", "console"]),
    ("Topics and records", &["topic", "produce", "consume", "sql", "group"]),
    (
        "Operations",
        &["backup", "standby", "repair", "verify", "dismiss", "migrate", "convert", "kubectl"],
    ),
    (
        "Servers",
        &[
            "broker",
            "connect",
            "connect-standalone",
            "connect-distributed",
            "connect-java",
            "streams",
            "registry",
            "rest",
            "sql-endpoint",
            "canary",
            "operator",
        ],
    ),
    ("Utilities", &["file", "http", "completions", "man", "links"]),
];

const KAFKA_TOOLS: &str = if cfg!(feature = "tools") {
    "Kafka's tools, such as kafka-topics; `vltava help --all` lists them"
} else {
    "Kafka's tools, such as kafka-topics; they need a build with `--features tools`"
};

/// Replaces the flat list of subcommands in the help of `cli`.
pub(crate) fn with_groups(cli: Command) -> Command {
    let styles = cli.get_styles();
    let header = *styles.get_header();
    let literal = *styles.get_literal();
    let row = |name: &str, about: &str| format!("  {literal}{name:19}{literal:#}  {about}\n");
    let mut template = String::from("{about-with-newline}\n{usage-heading} {usage}\n");
    for (heading, names) in GROUPS {
        template.push_str(&format!("\n{header}{heading}:{header:#}\n"));
        for command in names.iter().filter_map(|name| cli.find_subcommand(name)) {
            let about = command.get_about().map_or_default(ToString::to_string);
            template.push_str(&row(command.get_name(), &about));
        }
    }
    template.push_str(&row("kafka-*", KAFKA_TOOLS));
    template.push_str(&format!("\n{header}Options:{header:#}\n"));
    template.push_str("{options}{after-help}");
    cli.help_template(template)
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::args::Cli;

    #[test]
    fn lists_every_command_except_kafka_tools() {
        let help = with_groups(Cli::command()).render_help().to_string();
        for command in Cli::command().get_subcommands() {
            let name = command.get_name();
            let is_listed = help.contains(&format!("\n  {name} "));
            assert_eq!(is_listed, !name.starts_with("kafka-"), "{name}\n{help}");
        }
        for text in ["\nPipelines:\n", "\n  kafka-* ", "--log-format", "Examples:"] {
            assert!(help.contains(text), "{text}\n{help}");
        }
    }
}
