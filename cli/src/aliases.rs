//! Program names that select a subcommand.

use std::ffi::OsString;
use std::path::Path;

pub(crate) const CONNECT_SCRIPTS: [&str; 2] = ["connect-standalone", "connect-distributed"];
const KUBECTL_PLUGIN: &str = "kubectl-vltava";
const KAFKA_TOOLS: [&str; 32] = [
    "kafka-topics",
    "kafka-console-producer",
    "kafka-console-consumer",
    "kafka-consumer-groups",
    "kafka-configs",
    "kafka-acls",
    "kafka-reassign-partitions",
    "kafka-get-offsets",
    "kafka-delete-records",
    "kafka-metadata-quorum",
    "kafka-leader-election",
    "kafka-features",
    "kafka-cluster",
    "kafka-producer-perf-test",
    "kafka-consumer-perf-test",
    "kafka-broker-api-versions",
    "kafka-log-dirs",
    "kafka-transactions",
    "kafka-streams-groups",
    "kafka-share-groups",
    "kafka-groups",
    "kafka-console-share-consumer",
    "kafka-delegation-tokens",
    "kafka-dump-log",
    "kafka-storage",
    "kafka-server-start",
    "kafka-avro-console-producer",
    "kafka-avro-console-consumer",
    "kafka-json-schema-console-producer",
    "kafka-json-schema-console-consumer",
    "kafka-protobuf-console-producer",
    "kafka-protobuf-console-consumer",
];

/// Returns each program name with its subcommand.
pub(crate) fn all() -> impl Iterator<Item = (String, &'static str)> {
    let scripts = KAFKA_TOOLS.into_iter().chain(CONNECT_SCRIPTS);
    scripts
        .flat_map(|name| [(name.to_owned(), name), (format!("{name}.sh"), name)])
        .chain([(KUBECTL_PLUGIN.to_owned(), "kubectl")])
}

/// Rewrites `ALIAS ...` and `vltava ALIAS ...` to `vltava SUBCOMMAND ...`.
pub(crate) fn expand(arguments: &mut Vec<OsString>) {
    let subcommand = |at: usize| {
        let name = Path::new(arguments.get(at)?).file_name()?;
        all().find(|(alias, _)| name == alias.as_str()).map(|(_, subcommand)| (at, subcommand))
    };
    if let Some((at, subcommand)) = subcommand(0).or_else(|| subcommand(1)) {
        arguments.splice(..=at, ["vltava".into(), subcommand.into()]);
    }
}

/// Returns the Kafka tool that the expanded arguments select.
pub(crate) fn kafka_tool(arguments: &[OsString]) -> Option<&'static str> {
    let subcommand = arguments.get(1)?;
    KAFKA_TOOLS.into_iter().find(|tool| subcommand == tool)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn program_name_selects_the_subcommand() {
        let words = |line: &str| line.split(' ').map(OsString::from).collect::<Vec<_>>();
        for (line, expanded) in [
            ("bin/kafka-topics.sh --list", "vltava kafka-topics --list"),
            ("vltava kafka-acls.sh", "vltava kafka-acls"),
            ("/usr/bin/kubectl-vltava status", "vltava kubectl status"),
            ("vltava consume kafka-topics", "vltava consume kafka-topics"),
        ] {
            let mut arguments = words(line);
            expand(&mut arguments);
            assert_eq!(arguments, words(expanded));
        }
    }
}
