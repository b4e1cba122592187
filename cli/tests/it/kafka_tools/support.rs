//! Runs tools from a line of text.

use std::path::Path;
use std::process::Command;

use crate::process::{Process, run_ok, vltava};

/// Runs a tool against `broker`, and returns its standard output.
pub(super) fn run(broker: &str, line: &str) -> String {
    run_ok(&build_args(broker, line), "")
}

/// Runs a tool that must exit with 1, and returns its standard output and standard error.
pub(super) fn run_err(broker: &str, line: &str) -> String {
    let output = vltava(&build_args(broker, line));
    assert_eq!(output.status.code(), Some(1), "{line}: {output:?}");
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

/// Puts the address first, since some tools do not accept it after their subcommand.
pub(super) fn build_args<'a>(broker: &'a str, line: &'a str) -> Vec<&'a str> {
    let mut args: Vec<_> = line.split_whitespace().collect();
    args.insert(1, "--bootstrap-server");
    args.insert(2, broker);
    args
}

/// Returns the cells of a table's rows, without its header.
pub(super) fn rows(table: &str) -> Vec<Vec<&str>> {
    let lines = table.lines().filter(|line| !line.is_empty()).skip(1);
    lines.map(|line| line.split_whitespace().collect()).collect()
}

/// Runs `kafka-server-start` until it is ready, and returns it with its address.
pub(super) fn start_server(config: &Path, overrides: &[&str]) -> (Process, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_vltava"));
    command.arg("kafka-server-start").arg(config);
    command.args(overrides.iter().flat_map(|pair| ["--override", *pair]));
    let server = Process::spawn(command);
    let ready = server.wait_for("the broker serves");
    let address = ready.split(' ').find_map(|word| word.strip_prefix("address=")).unwrap();
    (server, address.to_owned())
}

/// Starts a single node in `dir`, with additional settings.
pub(super) fn start_broker(dir: &Path, overrides: &[&str]) -> (Process, String) {
    let config = dir.join("server.properties");
    let settings = format!(
        "node.id=0
        log.dirs={}/data
        listeners=PLAINTEXT://127.0.0.1:0
        offsets.topic.num.partitions=1
        offsets.topic.replication.factor=1
        transaction.state.log.num.partitions=1
        transaction.state.log.replication.factor=1
        transaction.state.log.min.isr=1",
        dir.display()
    );
    std::fs::write(&config, settings).unwrap();
    start_server(&config, overrides)
}
